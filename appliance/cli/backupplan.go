package cli

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
)

// printItem prints an item of a plan, and nothing without lines.
func (a *app) printItem(label string, lines ...string) {
	for _, line := range lines {
		_, _ = fmt.Fprintf(a.folded(), "%-12s %s\n", label, clean(line))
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
func (a *app) printRestorePlan(b backup.Backup, kept backup.Kept, cfg *config.Config) {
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
	for _, id := range kept.AddedWorkers(b.State) {
		a.printItem("Adds", "the voicemail worker "+id+" on "+node+", so that voicemail needs no other node")
	}
	if b.HasVoicemail() {
		when := "when the node has started"
		if len(cfg.Workers) == 0 {
			when = "when a voicemail worker is active again"
		}
		a.printItem("Loads", "mailboxes and attendants "+when+";", "'bellwether status' shows the progress")
	}
	keeps, loses := keptVoicemail(b, kept, node)
	if members, _ := identity.Members(cfg); kept.Later && len(kept.Voicemail.Records) > 0 && len(members.Members) > 1 { // without the file it has had no others
		loses = append(loses, "messages that other nodes have taken while "+node+" was down or cut off")
	}
	if kept.Phones > 0 {
		keeps = append(keeps, counted(kept.Phones, "registration"))
	}
	a.printItem("Keeps", append(keeps, "the call records and visitors' messages of any machine that still has its disk")...)
	if kept.Unread != "" {
		loses = append(loses, "what cannot be read of the journal of "+node+":", kept.Unread)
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
	which := "all registrations"
	if kept.Phones > 0 {
		which = "any other registration"
	}
	a.printItem("Loses", append(loses, "calls in progress, and the phones' subscriptions to lamps",
		which+": restart those phones, or they can make only", "emergency calls until they register again (with IPsec, none)")...)
}

// keptVoicemail returns the lines of a plan about what is later than the backup.
func keptVoicemail(b backup.Backup, kept backup.Kept, node string) (keeps, loses []string) {
	m, v := b.Manifest, kept.Voicemail
	if len(v.Records) == 0 {
		loses = []string{"messages left, and all changes made, after " + stamp(m.Made)}
		if m.Format < backup.Format || len(m.Contents.Lacks) > 0 {
			loses = append(loses, "any voicemail that the backup lacks")
		}
		active, standby := mailboxNodes(b.State)
		if others := slices.DeleteFunc([]string{active, standby}, func(n string) bool { return n == "" || n == node }); len(others) > 0 {
			loses = append(loses, "(to keep the later voicemail, restore on "+strings.Join(others, " or ")+", if its disk is intact)")
		}
		return nil, loses
	}
	keeps = []string{"the mailboxes and attendants on " + node + ", with " + counted(v.Messages, "message") + " that the backup lacks;",
		"what was deleted from them after the backup returns"}
	loses = []string{"changes of subscribers, routes and settings made after " + stamp(m.Made)}
	if !kept.Later {
		loses = append(loses, "later changes of mailboxes and attendants: the copy on "+node+" may be outdated")
	}
	if len(v.SetAside) > 0 {
		keeps = append(keeps, "set aside, as their holders are not in the backup: the mailboxes of "+firstOf(v.SetAside))
	}
	if len(v.Dropped) > 0 {
		loses = append(loses, "the later attendants of "+firstOf(v.Dropped)+": the backup has other holders")
	}
	return keeps, loses
}

// firstOf lists a few names, and counts the others.
func firstOf(names []string) string {
	const listed = 3
	if len(names) <= listed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:listed], ", "), len(names)-listed)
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
