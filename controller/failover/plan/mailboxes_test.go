package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

const mailboxGroup = 7

// withMailboxes has a mailbox at v1 on n1, which has no users. Each node has copied its call
// records to n2 or n3.
func withMailboxes(t *testing.T) *members {
	c := newMembers(t)
	c.commit(state.Command{RaiseSchema: &state.RaiseSchema{To: state.RehomeVersion}})
	c.voicemail("v1", "n1")
	cmds, err := c.State.PublishServices(map[string]state.UserServices{"sip:100@x": {Attendant: true}})
	if err != nil {
		t.Fatal(err)
	}
	c.commit(cmds[0])
	for node, holder := range map[string]string{"n1": "n2", "n2": "n3", "n3": "n2"} {
		c.callRecords(node, holder)
	}
	for group, to := range map[state.GroupID]string{1: "p2", 2: "s2"} {
		c.failOver(group, to)
	}
	c.usersLeave()
	return c
}

func (c *members) voicemail(id, node string) {
	c.commit(state.Command{PutWorker: &state.Worker{ID: id, Kind: state.Voicemail, Node: node}})
}

func (c *members) callRecords(node string, holders ...string) {
	status := state.CallRecordStatus{KeepDays: 30, Copied: len(holders) > 0, Holders: holders}
	if c.commit(state.Command{Set: status.Set(node)}); node == "n1" {
		c.Copies.CallRecords = status
	}
}

func (c *members) failOver(group state.GroupID, to string) {
	g, _ := c.State.Group(group)
	c.commit(state.Command{Takeover: &state.Takeover{Group: group, From: g.Serving, To: to, Epoch: g.Epoch, Reason: state.Operator, Forced: true}})
}

func (c *members) standby(id string, synced bool) {
	g, _ := c.State.Group(mailboxGroup)
	c.commit(state.Command{SetPartner: &state.SetPartner{Worker: g.Home, Partner: id}})
	c.commit(state.Command{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: id, Synced: synced}})
}

func TestNoPlanLosesWhatAnotherNodeCouldKeep(t *testing.T) {
	facts := map[string]func(*members){
		"paired":   func(c *members) { c.voicemail("v2", "n2"); c.standby("v2", true) },
		"behind":   func(c *members) { c.voicemail("v2", "n2"); c.standby("v2", false) },
		"sharded":  func(c *members) { c.AudioSharded = true },
		"beside":   func(c *members) { c.voicemail("v2", "n1") },
		"moved":    func(c *members) { c.failOver(mailboxGroup, "v2") },
		"repaired": func(c *members) { c.standby("v-n3", true) },
		"drained":  func(c *members) { c.commit(state.Command{SetMode: &state.SetMode{Worker: "v1", Mode: state.Drained}}) },
		"down":     func(c *members) { delete(c.Up, "n1") },
		"n2down":   func(c *members) { delete(c.Up, "n2") },
		"unserved": func(c *members) { c.commit(state.Command{Unserve: &state.Unserve{Group: mailboxGroup, Epoch: 1}}) },
		"begun":    func(c *members) { c.begun(); c.At += drainGrace.Milliseconds() },
		"calls":    func(c *members) { c.MediaCalls = map[state.GroupID]int{mailboxGroup: 5, mailboxGroup + 1: 2} },
		"uncopied": func(c *members) { c.AudioUncopied = true },
		"missing":  func(c *members) { c.AudioMissing = true },
		"single":   func(c *members) { c.callRecords("n1") },
		"loading":  func(c *members) { c.commit(state.Command{Set: &state.Set{Name: restoringSetting, Value: "n1 x.tar"}}) },
		"aside": func(c *members) {
			cmds, _ := c.State.PublishServices(map[string]state.UserServices{"sip:100@x": {}})
			c.commit(cmds[0])
			c.AudioStored = true
		},
		"restarted": func(c *members) {
			g, _ := c.State.Group(mailboxGroup)
			c.commit(state.Command{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: "v2", Synced: true, Process: 1}})
			c.Processes = map[string]uint64{"n2": 2}
		},
		"inactive":    func(c *members) { c.Copies.Inactive = map[state.GroupID]bool{mailboxGroup: true} },
		"uncompared":  func(c *members) { c.Copies.Uncompared = map[state.GroupID]bool{mailboxGroup: true} },
		"unconfirmed": func(c *members) { c.Copies.CallRecords.Copied = false },
		"nolog":       func(c *members) { c.Copies.NoLog = map[string]bool{"n3": true} },
		"nokey":       func(c *members) { c.Copies.NoCAKey = true },
		"forced": func(c *members) {
			c.Calls = [][]state.GroupID{{1}}
			c.forced()
			c.Calls = nil
			c.At += drainGrace.Milliseconds()
		},
		"holder": func(c *members) { c.callRecords("n3", "n1") },
	}
	for _, tt := range []struct {
		facts, plan string // "!" is --force
		want, loses string
		home        string // of the mailboxes afterwards
	}{
		{"", "node remove", "add the voicemail worker v-n3 on node n3", "", "v1"},
		{"paired begun", "node remove!", "the mailboxes must move", "", "v1"},
		{"paired begun moved", "node remove", "must have a standby in sync", "", "v1"},
		{"paired begun moved", "node remove!", "v2 keeps its group", "", "v2"},
		{"paired begun moved uncopied", "node remove!", "audio of the mailboxes must be copied", "", "v1"},
		{"paired begun moved repaired", "node remove", "they are also on n2", "", "v2"},
		{"paired begun moved repaired holder", "node remove", "must be on two other nodes", "", "v1"},
		{"paired begun moved single", "node remove!", "call records of n1 must be copied", "", "v1"},
		{"paired moved down begun", "node remove", "remove node n1", "", "v2"},
		{"paired moved down begun single", "node remove", "discard them with --force", "call records", "v1"},
		{"paired moved down begun single", "node remove!", "remove node n1", "call records", "v2"},
		{"paired moved down begun missing", "node remove", "discard the audio with --force", "", "v1"},
		{"paired moved down begun missing", "node remove!", "remove node n1", "audio", "v2"},
		{"paired begun moved repaired unconfirmed", "node remove!", "call records of n1 must be copied", "", "v1"},
		{"paired moved down begun unconfirmed", "node remove", "discard them with --force", "call records", "v1"},
		{"paired moved down unconfirmed begun", "node remove", "discard them with --force", "call records", "v1"},
		{"paired moved down unconfirmed forced", "node remove", "remove node n1", "call records", "v2"},
		{"paired moved down forced unconfirmed", "node remove", "discard them with --force", "call records", "v1"},
		{"paired unconfirmed", "node replace!", "refused: node n1 has call records", "", "v1"},
		{"paired restarted", "node replace!", "refused: only worker v1 has all", "", "v1"},
		{"paired restarted down", "node remove", "refused: only node n1 has the current mailboxes", "", "v1"},
		{"paired moved inactive", "node replace", "refused: worker v1 may have the last copy", "", "v1"},
		{"paired moved inactive", "node replace!", "revoke", "all mailboxes", "v1"},
		{"paired moved drained inactive", "worker remove", "refused: worker v1 may have the last copy", "", "v1"},
		{"paired moved down begun inactive", "node remove", "v1 may have the last copy", "", "v1"},
		{"paired moved down uncompared", "node replace", "revoke", "that v2 lacks", "v1"},
		{"paired moved down begun uncompared", "node remove", "may now lose the voice messages", "that v2 lacks", "v1"},
		{"paired nolog", "node replace!", "refused: without node n1 there is no quorum", "", "v1"},
		{"paired nolog", "node remove!", "refused: without node n1 there is no quorum", "", "v1"},
		{"paired nokey", "node replace!", "refused: only node n1 has the CA key", "", "v1"},
		{"paired begun moved repaired nokey", "node remove!", "only node n1 has the CA key", "", "v1"},
		{"paired moved down begun nokey", "node remove", "may now lose the CA key", "CA key", "v1"},
		{"paired moved down nokey begun", "node remove", "remove node n1", "CA key", "v2"},
		{"behind down", "node remove", "refused: only node n1 has the current mailboxes", "", "v1"},
		{"behind down unserved", "node remove!", "from no worker to v2", "that v2 lacks", "v1"},
		{"begun down", "node remove", "start it, or repeat the command with --force", "", "v1"},
		{"down unserved", "node remove!", "remove node n1", "all mailboxes", ""},
		{"paired begun moved calls", "node remove!", "2 calls to mailboxes, attendants or rooms must end", "", "v1"},
		{"paired moved drained calls", "worker remove", "refused: worker v2, which keeps the mailboxes, still has 2 calls", "", "v1"},
		{"paired moved drained calls", "worker remove!", "v2 keeps its group", "recordings", "v2"},
		{"paired calls", "node replace", "(0 users, 5 calls) from v1 to v2", "", "v1"},
		{"paired", "node replace", "from v1 to v2", "", "v1"},
		{"", "node replace!", "worker add v-n2 --kind voicemail --node n2", "", "v1"},
		{"behind", "node replace!", "refused: only worker v1 has all", "", "v1"},
		{"paired uncopied", "node replace!", "refused: node n1 may have voicemail audio", "", "v1"},
		{"paired single", "node replace!", "refused: node n1 has call records", "", "v1"},
		{"paired moved down single", "node replace", "revoke", "call records", "v1"},
		{"behind down", "node replace!", "from v1 to v2", "that v2 lacks", "v1"},
		{"paired moved drained", "worker remove", "v2 keeps its group", "", "v2"},
		{"paired begun moved repaired missing", "node remove!", "audio must be fetched", "", "v1"},
		{"paired moved down begun uncopied", "node remove", "must be copied", "", "v1"},
		{"paired missing", "node replace!", "refused: node n1 may have voicemail audio", "", "v1"},
		{"paired loading", "node remove!", "refused: node n1 has yet to load", "", "v1"},
		{"paired loading", "node replace!", "refused: node n1 has yet to load", "", "v1"},
		{"paired begun moved repaired loading", "node remove", "has yet to load", "", "v1"},
		{"paired moved down loading", "node replace", "refused: node n1 has yet to load", "", "v1"},
		{"paired moved down loading", "node replace!", "end the restore", "restored voicemail", "v1"},
		{"paired sharded moved drained uncopied", "worker remove", "refused: node n1 may have voicemail audio", "", "v1"},
		{"paired sharded moved drained", "worker remove", "v2 keeps its group", "", "v2"},
		{"paired sharded moved drained down missing", "worker remove", "refused: node n1 may have voicemail audio", "", "v1"},
		{"paired sharded moved drained down missing", "worker remove!", "v2 keeps its group", "audio", "v2"},
		{"aside drained", "worker remove", "delete the group's records", "set aside", ""},
		{"aside paired moved drained", "worker remove", "v2 keeps its group", "", "v2"},
		{"beside drained", "worker remove", "v2 keeps its group", "", "v2"},
		{"drained", "worker remove!", "refused: only worker v1 has all", "", "v1"},
		{"behind down unserved", "worker remove", "refused: worker v1 has all mailboxes and attendants, and is down", "", "v1"},
		{"behind down unserved", "worker remove!", "v2 keeps its group", "that v2 lacks", "v2"},
		{"behind down n2down unserved", "worker remove!", "v2 keeps its group", "that v2 lacks", "v2"},
	} {
		t.Run(tt.plan+" when "+tt.facts, func(t *testing.T) {
			c := withMailboxes(t)
			for fact := range strings.FieldsSeq(tt.facts) {
				facts[fact](c)
			}
			r := api.PlanRequest{Target: "n1"}
			if r.Kind, r.Force = strings.CutSuffix(tt.plan, "!"); r.Kind == api.WorkerRemove {
				r.Target = "v1"
			}
			p, err := Make(c.View, r)
			got, loses := fmt.Sprint("refused: ", err), ""
			if err == nil {
				got, loses = fmt.Sprint(p.Steps, p.Warnings, p.Removal), strings.Join(p.Effects.Data, "; ")
				for _, cmd := range p.Commands(c.At) {
					c.commit(cmd)
				}
			}
			g, _ := c.State.Group(mailboxGroup)
			if !strings.Contains(got, tt.want) || !strings.Contains(loses, tt.loses) || tt.loses == "" && loses != "" || g.Home != tt.home {
				t.Errorf("%s\nloses %q, and the home is %q; want %+v", got, loses, g.Home, tt)
			}
			for g := range c.State.Groups() {
				unknown := func(id string) bool { _, ok := c.State.Worker(id); return id != "" && !ok }
				if home, _ := c.State.Worker(g.Home); home.Group != g.ID || slices.ContainsFunc([]string{g.Serving, g.Partner, g.Last}, unknown) {
					t.Errorf("the group %+v does not match the workers", g)
				}
			}
		})
	}
}

func TestMailboxesThatAreSetAsideMoveToo(t *testing.T) {
	c := newMembers(t)
	c.voicemail("v1", "n1")
	c.AudioStored = true
	c.forced()
	if _, added := c.State.Worker("v-n2"); !added {
		t.Error("no other node gets a voicemail worker")
	}
}

func TestAForcedRemovalNamesTheRecordingsThatItDiscards(t *testing.T) {
	for calls := range 2 {
		c := withMailboxes(t)
		c.voicemail("v2", "n2")
		c.commit(state.Command{SetMode: &state.SetMode{Worker: "v2", Mode: state.Drained}})
		c.MediaCalls = map[state.GroupID]int{mailboxGroup: 5, mailboxGroup + 1: calls}
		p, err := Make(c.View, api.PlanRequest{Kind: api.WorkerRemove, Target: "v2", Force: true})
		if err != nil {
			t.Fatal(err)
		}
		if named := strings.Contains(fmt.Sprint(p.Effects.Data), "recordings"); named != (calls > 0) {
			t.Errorf("with %d calls the plan loses %q", calls, p.Effects.Data)
		}
	}
}
