package monitor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/monitor/alarm"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/ibcf/trunkstatus"
)

// maxSkew is how far the clocks of two PNs may be apart.
const maxSkew = time.Minute

// AlarmList has the alarms of a PN, each since it was first seen.
type AlarmList struct{ alarms *alarms }

// NewAlarmList returns an empty list.
func NewAlarmList() AlarmList { return AlarmList{newAlarms()} }

// Update takes the conditions that hold now, and returns those that have held for long enough.
func (l AlarmList) Update(conditions []api.Alarm, now time.Time) []api.Alarm {
	l.alarms.hold(conditions, now)
	return l.alarms.current(now)
}

// PN is what a PN of a ring knows of itself.
type PN struct {
	Self    string
	Version string
	Disk    diskspace.Usage
	Level   diskspace.Level // of Disk
	Storage api.VoicemailStorage
	Relay   Relay // may be nil
	Backlog backlog.Stats

	Trunks     trunkstatus.Report // of its own
	BurstLimit int                // of international calls; 0: none

	Started, Failures uint64    // calls, and requests that got 408 or 5xx
	Responses         [5]uint64 // 2xx to 6xx
	RecordsError      string    // why call records cannot be stored
	RecordsOneCopy    bool
	MediaRefused      bool // as in role.Stats
	Emergencies       []rpc.EmergencyCall
}

// Alarms returns the conditions at the PN.
func (p PN) Alarms() (out []api.Alarm) {
	say := func(d alarm.Definition, subject, do, format string, args ...any) {
		if out = append(out, d.Alarm(subject, p.Self, fmt.Sprintf(format, args...))); do != "" {
			out[len(out)-1].WhatToDo = do
		}
	}
	free := "free space on the file system of the directory of PN " + p.Self
	switch p.Level {
	case diskspace.Full:
		say(alarm.DiskFull, p.Self, free, "the disk of PN %s is full (%s): it refuses the registrations and messages that it would store", p.Self, p.Disk)
	case diskspace.Low:
		say(alarm.DiskLow, p.Self, free, "the disk of PN %s is nearly full (%s)", p.Self, p.Disk)
	}
	u := p.Storage
	use := fmt.Sprintf("%d of %d MB", u.Bytes>>20, u.Limit>>20)
	switch {
	case u.Bytes > 0 && u.Full():
		say(alarm.VoicemailFull, "", "delete messages, or "+free, "the voicemail storage of PN %s is full (%s): callers cannot leave messages", p.Self, use)
	case u.Bytes > 0 && u.NearlyFull() && p.Level == diskspace.OK:
		say(alarm.VoicemailLow, "", "delete messages, or "+free, "the voicemail storage of PN %s is nearly full (%s)", p.Self, use)
	}
	if p.MediaRefused {
		say(alarm.VoicemailRefused, p.Self, "give PN "+p.Self+" more cores, or spread the trunks and phones over more PNs",
			"PN %s has refused calls to mailboxes, attendants or rooms: it had as many as it takes", p.Self)
	}
	if u.Unmailed > 0 {
		say(alarm.VoicemailEmail, "", "", "%s", u.EmailWarning())
	}
	out = append(out, mailboxAlarms(u, p.Self)...)
	if u.Missing > 0 {
		say(alarm.AudioMissing, "", "start the PNs that are down", "audio files of mailboxes or attendants are on no PN that is up (%d)", u.Missing)
	}
	if u.Lost > 0 {
		say(alarm.AudioLost, "", "find the mailboxes by 'audio is lost' in the log of PN "+p.Self+", then restore a backup",
			"audio files of mailboxes or attendants are missing or damaged on every PN (%d)", u.Lost)
	}
	if p.RecordsError != "" {
		say(alarm.CallRecordsFailed, p.Self, free+", or repair its disk", "PN %s cannot write call records: %s", p.Self, p.RecordsError)
	}
	if p.RecordsOneCopy {
		say(alarm.CallRecordsOneCopy, p.Self, "", "PN %s has call records that no other PN has", p.Self)
	}
	for _, call := range p.Emergencies {
		say(alarm.EmergencyCall, call.ID, "", "%s", call.Text)
	}
	return append(out, reportedTrunkAlarms(p.Self, p.Trunks, p.BurstLimit)...)
}

// IsCutOff reports whether a PN has other PNs, and reaches none.
func IsCutOff(r api.Ring) bool {
	others := func(m api.PN) bool { return m.Address != r.Self && m.Up }
	expects := func(m api.PN) bool { return m.Address != r.Self || m.Tier == api.OrdinaryNode }
	return !slices.ContainsFunc(r.PNs, others) && slices.ContainsFunc(r.PNs, expects)
}

// RingAlarms returns the conditions of a ring as one PN sees it. ahead has the clocks of the others.
func RingAlarms(r api.Ring, complete bool, ahead map[string]time.Duration) (out []api.Alarm) {
	var cause api.Alarm
	if IsCutOff(r) {
		cause = alarm.CutOff.Alarm("", r.Self, fmt.Sprintf("PN %s reaches no other PN, and serves its own phones alone", r.Self))
		cause.Key = alarm.Key(cause)
		out = append(out, cause)
	}
	consequence := func(a api.Alarm) {
		a.Cause, a.CauseText, a.CauseWhatToDo, a.Suppressed = cause.Key, cause.Text, cause.WhatToDo, cause.Key != ""
		out = append(out, a)
	}
	if !complete {
		consequence(alarm.RingIncomplete.Alarm("", r.Self, "three or more PNs are down or still rejoining, so some users may be missing"))
	}
	for _, m := range r.PNs {
		if !m.Up {
			a := alarm.NodeDown.Alarm(m.Address, m.Address, "PN "+m.Address+" is down")
			a.WhatToDo = "start the PN or restore connectivity; if it is permanently lost, run 'bellwether pn remove " + m.Address + "' at a holder of the CA's key"
			consequence(a)
		}
	}
	for _, c := range r.Cuts {
		if c.Via == "" {
			out = append(out, alarm.PairUnreachable.Alarm(c.One+"/"+c.Other, c.One, fmt.Sprintf("PNs %s and %s cannot reach each other", c.One, c.Other)))
		}
	}
	for _, pn := range slices.Sorted(maps.Keys(ahead)) {
		if skew := ahead[pn].Abs(); skew > maxSkew {
			out = append(out, alarm.ClockSkew.Alarm(pn, r.Self, fmt.Sprintf("the clocks of PNs %s and %s are %v apart", r.Self, pn, skew.Round(time.Minute))))
		}
	}
	return out
}

// CAAlarms returns the condition of a trusted CA whose key a removed PN has held; "" is none.
func CAAlarms(exposed string) []api.Alarm {
	if exposed == "" {
		return nil
	}
	return []api.Alarm{alarm.CAExposed.Alarm(exposed, "", "a removed PN has held the key of the CA "+exposed+", and can get back in while that is trusted")}
}

// The metrics of a machine, which is a node or a PN.
var (
	DescInfo     = prometheus.NewDesc("bellwether_build_info", "Always 1; the labels give this node's name and version.", []string{"node", "version"}, nil)
	DescDiskFree = prometheus.NewDesc("bellwether_disk_available_bytes", "Available space on the file system of this node's data directory.", nil, nil)
	DescDiskSize = prometheus.NewDesc("bellwether_disk_size_bytes", "Size of the file system of this node's data directory.", nil, nil)
)

var (
	descRingCutOff = desc("ring_cut_off", "1 while this PN reaches no other PN of its ring.")
	descRingPairs  = desc("ring_indirect_pairs", "Pairs of PNs without a direct link: forwarded by a third, or unreachable.", "state")
	descRingUsers  = desc("ring_registered_users", "Registered users of the PNs that this PN reaches.")
	descRingShare  = desc("ring_share_ratio", "Part of the key space that this PN owns, 0 to 1.")
)

// Collect sends the metrics of a PN with a status.
func (p PN) Collect(ch chan<- prometheus.Metric, st api.Status) {
	s := sink(ch)
	for _, m := range st.Ring.PNs {
		if s.gauge(descNodeUp, number(m.Up), m.Address); m.Address == p.Self {
			s.gauge(descRingShare, m.Share)
		}
	}
	forwarded := len(slices.DeleteFunc(slices.Clone(st.Ring.Cuts), func(c api.RingCut) bool { return c.Via == "" }))
	s.gauge(descRingPairs, float64(forwarded), "forwarded")
	s.gauge(descRingPairs, float64(len(st.Ring.Cuts)-forwarded), "unreachable")
	s.gauge(descRingCutOff, number(IsCutOff(*st.Ring)))
	s.gauge(descRingUsers, float64(st.Users))
	s.gauge(descSubs, float64(st.Subscribers))
	s.gauge(descActiveCalls, float64(st.Calls))
	s.counter(descStartedCalls, p.Started)
	s.counter(descFailures, p.Failures)
	for i, n := range p.Responses {
		s.counter(descResponses, n, p.Self, fmt.Sprintf("%dxx", i+2))
	}
	s.gauge(DescInfo, 1, p.Self, p.Version)
	s.gauge(DescDiskFree, float64(p.Disk.FreeBytes))
	s.gauge(DescDiskSize, float64(p.Disk.Bytes))
	s.gauge(descMemory, float64(rpc.Memory()), p.Self, "pn")
	collectStorage(s, p.Storage)
	collectBacklog(s, p.Backlog)
	var trunks []string
	for _, t := range p.Trunks.Trunks {
		trunks = append(trunks, t.Name)
	}
	collectReportedTrunks(ch, trunks, p.Trunks)
	collectRelay(ch, p.Relay)
	collectAlarmList(s, st.Alarms, func(a api.Alarm) bool { return a.Known != "" })
}
