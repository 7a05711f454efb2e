//go:build integration || soak

package operations

import (
	"os"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// row is something that happens to the office. Afterwards every column must hold.
type row struct {
	name   string
	happen func(*office)
}

type column struct {
	name  string
	check func(*office) error
}

var columns = []column{
	{"service for phones, and busy lamps", (*office).checkCall},
	{"subscribers, trunk and routes", (*office).checkTrunk},
	{"mailbox and message lamp", (*office).checkMailbox},
	{"attendant", (*office).checkAttendant},
	{"call records", (*office).checkCallRecords},
	{"web visitors' messages", (*office).checkWebMessages},
}

// story is rows that happen to one office, which begins on the node n1.
type story struct {
	name string
	gate bool
	rows []row
}

var stories = []story{
	{"maintenance", true, []row{
		{"it grows to three nodes", duringACall(growTo(3))},
		{"n1 is failed over", duringARecording(command("node failover n1 --yes"))},
		{"n1 is replaced", replace("n1")},
		{"n1 is killed", duringARecording(kill("n1"))},
		{"n1 returns", start("n1")},
		{"it is restored on new machines", restore(false)},
		{"n1 is removed by force", remove("n1", "--force")},
	}},
	{"leaving", false, []row{
		{"it grows to four nodes", duringACall(growTo(4))},
		{"n1 is removed", remove("n1")},
		{"n2 is killed", kill("n2")},
		{"n2 is replaced while it is down", replace("n2")},
		{"n2 is killed again", kill("n2")},
		{"n2 is removed while it is down", remove("n2", "--force")},
		{"the worker with the mailboxes is removed", removeVoicemailWorker},
	}},
	{"disks", false, []row{
		{"it grows to three nodes", growTo(3)},
		{"all stop and start", whileStopped(func(*office) {})},
		{"the Raft log is cut", whileStopped(cutRaftLog)},
		{"the store is deleted", whileStopped(deleteFolders("store"))},
		{"a bit of the journal is flipped", whileStopped(flipJournalBit)},
		{"the journal is cut", whileStopped(cutJournal)},
		{"audio and call records are deleted", whileStopped(deleteFolders("voicemail", "cdr", "missed", "cdr-copies"))},
		{"one disk is full", fillDisk},
	}},
	{"restores", false, []row{
		{"it grows to three nodes", growTo(3)},
		{"it is restored at other addresses", restore(true)},
		{"the restored node is killed", kill("n1")},
	}},
	{"two nodes", false, []row{
		{"it grows to two nodes", growTo(2)},
		{"n2 is killed", kill("n2")},
		{"n2 returns", start("n2")},
		{"n1 is killed, and n2 takes over", takeOver},
		{"n1 rejoins", rejoin},
		{"the voter is drained and stopped", drainAndStop("n2")},
		{"it resumes", start("n2")},
		{"n1 is removed", remove("n1")},
	}},
	{"one node", false, []row{
		{"the Raft log is cut, and a backup restored", restoreAfter(refusesCutRaftLog, true)},
		{"the journal is cut, and a backup restored", restoreAfter(alarmsOfCutJournal, false)},
		{"the disk is full", fillDisk},
	}},
}

func TestAnOfficeKeepsEverything(t *testing.T) {
	for _, s := range slices.DeleteFunc(slices.Clone(stories), func(s story) bool { return !s.gate && !soak.Enabled }) {
		t.Run(s.name, func(t *testing.T) {
			o := newOffice(t)
			for _, r := range append([]row{{"it opens", (*office).open}}, s.rows...) {
				r.happen(o)
				for _, c := range columns {
					if err := eventually.Poll(soak.Timeout(10*time.Second), func() error { return c.check(o) }); err != nil {
						t.Errorf("%s: %s: %v", r.name, c.name, err)
					}
				}
				e2e.Progress("%s: %s", s.name, r.name)
			}
		})
	}
}
