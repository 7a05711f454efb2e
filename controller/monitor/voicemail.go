package monitor

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

var (
	descAudioBytes  = desc("voicemail_storage_bytes", "Audio of messages, greetings and prompts, without its copies.")
	descAudioLimit  = desc("voicemail_storage_limit_bytes", "Audio from which callers are refused: voicemail.storage_mb, or the room on the disk.")
	descAudioMemory = desc("voicemail_unmigrated_bytes", "Audio that is still in memory, and not yet migrated to files.")
	descAudioCopies = desc("voicemail_copies", "Nodes that have the audio file with the fewest copies.")
	descAudioFiles  = desc("voicemail_files", "Audio files: stored, uncopied, missing while a node is down, or lost.", "state")
)

// storageFor is how long the last report stands, so that a failover does not raise its alarms anew.
const storageFor = 30 * time.Second

// voicemailStorage is the last report of the active voicemail worker.
type voicemailStorage struct {
	mu   sync.Mutex
	last api.VoicemailStorage
	at   time.Time
}

func (v *voicemailStorage) get(st *state.State, seen hub.Picture, now time.Time) (api.VoicemailStorage, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	g, ok := st.VoicemailGroup()
	if s := seen.Loads[g.ID].Storage; s != nil && s.Copies > 0 {
		v.last, v.at = api.VoicemailStorage(*s), now
	}
	return v.last, ok && now.Sub(v.at) < storageFor
}

func (v *voicemailStorage) alarms(st *state.State, seen hub.Picture, now time.Time) (out []api.Alarm) {
	g, _ := st.VoicemailGroup()
	u, ok := v.get(st, seen, now)
	if !ok || u.Bytes == 0 && !st.HasMailboxes(g.ID) {
		return nil
	}
	say := func(d alarm.Definition, format string, args ...any) {
		out = append(out, d.Alarm("", st.HomeNode(g.ID), fmt.Sprintf(format, args...)))
	}
	active, limit := st.ActiveNode(g.ID), "voicemail.storage_mb"
	if u.ByDisk {
		limit = "the disk of node " + active
	}
	use := fmt.Sprintf("%d of %d MB, limited by %s", u.Bytes>>20, u.Limit>>20, limit)
	switch {
	case u.Full():
		say(alarm.VoicemailFull, "the voicemail storage is full (%s): callers cannot leave messages", use)
	case u.NearlyFull() && (!u.ByDisk || !lacksSpace(seen.Reports[active].Fitness)):
		say(alarm.VoicemailLow, "the voicemail storage is nearly full (%s)", use)
	}
	if why := oneCopy(st, g, u); why != "" {
		say(alarm.VoicemailOneCopy, "voice messages are stored on only one node: %s", why)
	}
	if u.Unmailed > 0 {
		say(alarm.VoicemailEmail, "%s", u.EmailWarning())
	}
	if u.Missing > 0 {
		say(alarm.AudioMissing, "audio files of mailboxes or attendants are on no node that is up (%d)", u.Missing)
	}
	if u.Lost > 0 {
		say(alarm.AudioLost, "audio files of mailboxes or attendants are missing or damaged on every node (%d)", u.Lost)
	}
	return append(out, mailboxAlarms(u, st.HomeNode(g.ID))...)
}

// refusedCallAlarms names the nodes where a voicemail worker has been at its limit.
func refusedCallAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	for node, r := range reports {
		if slices.ContainsFunc(r.Groups, func(g rpc.GroupLoad) bool { return g.MediaRefused }) {
			text := "node " + node + " has refused calls to mailboxes, attendants or rooms: it was at voicemail.max_calls"
			out = append(out, alarm.VoicemailRefused.Alarm(node, node, text))
		}
	}
	return out
}

// oneCopy says why messages have no second copy, unless that is being made or cannot exist.
func oneCopy(st *state.State, g state.Group, u api.VoicemailStorage) string {
	nodes := 0
	for n := range st.Nodes() {
		if !n.Witness() {
			nodes++
		}
	}
	switch {
	case nodes < 2 || g.Serving == "":
	case g.Standby() == "":
		return "worker " + g.Serving + " has no standby"
	case !g.Synced:
		return "standby " + g.Standby() + " is out of sync"
	case u.Uncopied > 0 && u.Copies < 2:
		return u.Error
	}
	return ""
}

func (v *voicemailStorage) collect(s sink, st *state.State, seen hub.Picture, now time.Time) {
	if u, ok := v.get(st, seen, now); ok {
		collectStorage(s, u)
	}
}

func collectStorage(s sink, u api.VoicemailStorage) {
	s.gauge(descAudioBytes, float64(u.Bytes))
	s.gauge(descAudioLimit, float64(u.Limit))
	s.gauge(descAudioMemory, float64(u.InMemory))
	s.gauge(descAudioCopies, float64(u.Copies))
	for label, n := range map[string]int{"stored": u.Files, "uncopied": u.Uncopied, "missing": u.Missing, "lost": u.Lost} {
		s.gauge(descAudioFiles, float64(n), label)
	}
}

// lacksSpace reports whether a node has an alarm of its own for the space on its disk.
func lacksSpace(r fitness.Report) bool {
	code := r.Worst(fitness.Disk).Code
	return code == alarm.DiskLow.Code || code == alarm.DiskFull.Code
}
