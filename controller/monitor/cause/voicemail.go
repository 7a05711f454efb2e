package cause

import (
	"cmp"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// voicemail returns the cause of an alarm about the storage of mailboxes.
func (c correlation) voicemail(code string) (r root) {
	g, _ := c.State.VoicemailGroup()
	home, _ := c.State.Worker(g.Home)
	standby, paired := c.State.Worker(g.Standby())
	switch active := c.State.ActiveNode(g.ID); code {
	case alarm.VoicemailFull.Code:
		return c.find(alarm.DiskFull.Code, active)
	case alarm.AudioMissing.Code:
		for n := range c.State.Nodes() {
			r = cmp.Or(r, c.fault(n.Name))
		}
	case alarm.VoicemailOneCopy.Code:
		if r = c.standby(home); paired && g.Synced { // a disk refuses the files
			r = cmp.Or(r, c.find(alarm.DiskFull.Code, active), c.find(alarm.DiskLow.Code, standby.Node), c.find(alarm.DiskLow.Code, active))
		}
	}
	return r
}

// loneVoicemail is the cause of no_standby for the worker with the mailboxes, which says more.
func (c correlation) loneVoicemail(worker string) root {
	if g, _ := c.State.VoicemailGroup(); g.Home != worker {
		return root{}
	}
	return cmp.Or(c.voicemail(alarm.VoicemailOneCopy.Code), c.find(alarm.VoicemailOneCopy.Code, ""))
}

// underPair puts voicemail_one_copy under the alarm of the pair, or under the cause that this has been given.
func (c correlation) underPair(out []api.Alarm) {
	for i := range out {
		a := &out[i]
		if a.Code != alarm.VoicemailOneCopy.Code || a.Cause != "" {
			continue
		}
		g, _ := c.State.VoicemailGroup()
		for _, pair := range out {
			if pair.Code == alarm.OutOfSync.Code+":"+g.Home || pair.Code == alarm.Unpaired.Code+":"+g.Home {
				r := cmp.Or(root{key: pair.Cause, text: pair.CauseText, do: pair.CauseWhatToDo, since: pair.CauseSince}, rootOf(pair))
				a.Cause, a.CauseText, a.CauseWhatToDo, a.CauseSince, a.Suppressed = r.key, r.text, r.do, r.since, true
			}
		}
	}
}
