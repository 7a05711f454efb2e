package cli

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
)

// printItem prints an item of a plan, and nothing without lines.
func (a *app) printItem(label string, lines ...string) {
	for _, line := range lines {
		_, _ = fmt.Fprintf(a.out, "%-12s %s\n", label, clean(line))
		label = ""
	}
}

func counted(n int, noun string) string {
	if n != 1 && strings.HasSuffix(noun, "x") {
		noun += "e"
	}
	return fmt.Sprint(n, " ", noun, ending(n))
}

func roundedUpMB(bytes int64) string {
	return fmt.Sprintf("%.1f", math.Ceil(float64(bytes)*10/(1<<20))/10)
}

func (a *app) printContents(c api.BackupContents) {
	a.printItem("Voicemail", fmt.Sprintf("%s, %s, %s, %s; %s MB of audio", counted(c.Mailboxes, "mailbox"), counted(c.Messages, "message"),
		counted(c.Greetings, "greeting"), counted(c.Attendants, "attendant"), roundedUpMB(c.AudioBytes)))
	a.printRecordCounts(c)
}

func (a *app) printRecordCounts(c api.BackupContents) {
	a.printItem("Calls", counted(c.CallRecords, "call record"))
	if c.MissedCallRecords > 0 {
		a.printItem("", counted(c.MissedCallRecords, "record")+" of missed web calls, messages and marks")
	}
	a.printItem("Lacks", c.Lacks...)
}

// printRestorePlan says what a restore does with users' data.
func (a *app) printRestorePlan(b backup.Backup, cfg *config.Config) {
	m, node := b.Manifest, cfg.Node.Name
	plan := "node " + node + " starts alone with this state"
	if cfg.Standalone {
		plan = "restore into " + cfg.Node.DataDir
	}
	if dir := cfg.Node.DataDir; exists(filepath.Join(dir, "raft")) || exists(filepath.Join(dir, "store")) {
		plan += "; raft and store in " + dir + " are set aside"
	}
	a.printItem("Plan", plan)
	if cfg.Standalone {
		a.printItem("Keeps", "the call records and visitors' messages that this machine has")
		a.printItem("Loses", "changes of groups and settings made after "+stamp(m.Made), "records and messages older than "+counted(cfg.CDR.KeepDays, "day")+" (cdr.keep_days)")
		return
	}
	if id := backup.NewVoicemailWorker(b.State, node); id != "" {
		a.printItem("Adds", "the voicemail worker "+id+" on "+node+", so that voicemail needs no other node")
	}
	if b.HasVoicemail() {
		when := "when the node has started"
		if len(cfg.Workers) == 0 {
			when = "when a voicemail worker is active again"
		}
		a.printItem("Loads", "mailboxes and attendants "+when+";", "'bellwether status' shows the progress")
	}
	a.printItem("Keeps", "the call records of any machine that still has its disk")
	loses := []string{"messages left, and all changes made, after " + stamp(m.Made)}
	if m.Format < backup.Format {
		loses = append(loses, "all mailboxes, messages and attendants, also on intact machines")
	} else if len(m.Contents.Lacks) > 0 {
		loses = append(loses, "any voicemail that the backup lacks, also on intact machines")
	}
	if b.Expired > 0 {
		loses = append(loses, counted(b.Expired, "message")+" of the backup whose retention has ended")
	}
	if m.Contents.CallRecords+m.Contents.MissedCallRecords > 0 {
		if len(cfg.Workers) == 0 {
			loses = append(loses, "the backup's call records: a node without workers keeps none")
		} else {
			loses = append(loses, "call records older than "+counted(cfg.CDR.KeepDays, "day")+" (cdr.keep_days)")
		}
	}
	a.printItem("Loses", append(loses, "all registrations: restart the phones, or they can make only", "emergency calls until they register again (with IPsec, none)")...)
}

// mailboxNodes returns the nodes that have all mailboxes: the active one, and a standby in sync.
func mailboxNodes(st *state.State) (active, standby string) {
	g, ok := st.VoicemailGroup()
	if !ok {
		return "", ""
	}
	w, _ := st.Worker(cmp.Or(g.Serving, g.Last))
	if s, _ := st.Worker(g.Standby()); g.Synced {
		standby = s.Node
	}
	return w.Node, standby
}

// printNodeOnlyLoss names what a node that gets only its files back does not get from the others.
func (a *app) printNodeOnlyLoss(st *state.State, node string) {
	a.printItem("Loses", "voicemail and call records that no other node has; those of the", "backup are restored only without --node-only")
	if active, standby := mailboxNodes(st); active == node && standby == "" {
		a.printItem("Warning", "when the backup was made, "+node+" had the only copy of all mailboxes")
	}
}

// printRecoveryLoss says what a node that continues alone has of users' data.
func (a *app) printRecoveryLoss(st *state.State, node string) {
	keeps, loses := recoveryLoss(st, node)
	a.printItem("Keeps", keeps...)
	a.printItem("Loses", loses...)
}

func recoveryLoss(st *state.State, node string) (keeps, loses []string) {
	switch active, standby := mailboxNodes(st); {
	case active == "":
	case active == node || standby == node:
		keeps = []string{"this node's copy of the mailboxes, messages and attendants"}
		loses = []string{"messages that other nodes took after their last contact with this one"}
		if len(service.MediaGroups(st)) > service.AudioCopies {
			loses = append(loses, "audio whose three nodes do not return; 'backup restore' brings it back")
		}
	default:
		loses = []string{"mailboxes, messages and attendants: " + node + " has no current copy; " +
			"recover on " + strings.TrimSuffix(active+" or "+standby, " or ") + " instead, or restore a backup"}
	}
	return keeps, append(loses, "call records that are only on machines that do not return")
}
