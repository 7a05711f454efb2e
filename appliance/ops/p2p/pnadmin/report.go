package pnadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/report/cdr/emergencycall"
	"bellwether/ha/chord"
)

const (
	reportService = "report"
	reportTimeout = 3 * time.Second
)

// report is what a PN says of itself. Its JSON is on the wire.
type report struct {
	Version     string       `json:"version"`
	Clock       time.Time    `json:"clock"`
	Subscribers int          `json:"subscribers"`
	Registered  int          `json:"registered"`
	Calls       int          `json:"calls"` // that began at the PN
	Complete    bool         `json:"complete"`
	NoPhones    bool         `json:"no_phones"`
	Alarms      []api.Alarm  `json:"alarms"`
	Backlog     *api.Backlog `json:"backlog,omitempty"`

	FullMailboxes []string `json:"full_mailboxes,omitempty"` // as in api.VoicemailStorage

	// Sends is always set, for a PN of 0.3.0. Sent are the ring's alarms that the PN has sent.
	Sends bool     `json:"sends,omitempty"`
	Sent  []string `json:"sent,omitempty"`

	received time.Time
}

// alarms are those of a PN itself, and of the ring as it sees it.
type alarms struct {
	own, ring monitor.AlarmList

	mu    sync.Mutex
	level diskspace.Level
	acks  map[string]string // who has acknowledged an alarm that still holds, by key
}

func (s *Source) figures() monitor.PN {
	f := monitor.PN{Self: s.cfg.Self, Version: s.cfg.Version, Disk: diskspace.Of(s.cfg.Machine, s.cfg.Dir), Storage: s.pn.Audio.Usage(), Backlog: s.pn.Backlog()}
	calls := s.pn.CallStats()
	f.Started, f.Failures, f.Responses, f.RecordsError, f.RecordsOneCopy = calls.Started, calls.FailedRequests, calls.Responses, calls.RecordsError, calls.RecordsOneCopy
	f.MediaRefused = calls.MediaRefused
	plan, sites := s.pn.Directory.DialPlan()
	for _, r := range calls.Emergency {
		call := emergencycall.Describe(r)
		call.Text += "; dialled at the site " + sites.SiteOf(s.cfg.Self)
		f.Emergencies = append(f.Emergencies, rpc.EmergencyCall(call))
	}
	f.Trunks, f.BurstLimit = s.pn.Trunks.Report(trunkstatus.Query{}), plan.Number(state.BurstSetting, state.DefaultBurst)
	if relay := s.pn.Relay(); relay != nil {
		f.Relay = relay
	}
	s.alarms.mu.Lock()
	defer s.alarms.mu.Unlock()
	f.Level = f.Disk.Level(s.alarms.level)
	s.alarms.level = f.Level
	return f
}

func (s *Source) answerReport(context.Context, chord.Peer, []byte) ([]byte, error) {
	r := report{Version: s.cfg.Version, Clock: time.Now(), Complete: s.pn.Directory.Complete(), Calls: s.pn.Calls.Begun(), NoPhones: !s.pn.HasPhones()}
	r.FullMailboxes = s.pn.Audio.Sweeper.Report(api.VoicemailStorage{}).FullMailboxes
	r.Backlog = monitor.DescribeBacklog(s.pn.Backlog())
	r.Subscribers, r.Registered = s.pn.Directory.CountUsers()
	r.Alarms, r.Sends, r.Sent = s.ownAlarms(r.Clock), true, s.sending.dutyTo(s.targets()).names()
	return json.Marshal(r)
}

func (s *Source) ownAlarms(now time.Time) []api.Alarm {
	return s.alarms.own.Update(slices.Concat(s.figures().Alarms(), s.backupAlarms(), s.conflictAlarms(), s.nameAlarms(), s.restartAlarms(now), s.certificateAlarms(now)), now)
}

// reports returns those of the PNs that answer, by address.
func (s *Source) reports(ctx context.Context, pns []api.PN) map[string]report {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	all := map[string]report{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, m := range pns {
		if !m.Up {
			continue
		}
		wg.Go(func() {
			reply, err := s.pn.Peers.Ask(ctx, chord.Peer(m.Address), reportService, nil)
			r := report{received: time.Now()}
			if err == nil && json.Unmarshal(reply, &r) == nil {
				mu.Lock()
				defer mu.Unlock()
				all[m.Address] = r
			}
		})
	}
	wg.Wait()
	return all
}

func (s *Source) surveyRing(ctx context.Context, wanted bool) api.Status {
	ring, reports := s.gather(ctx, wanted)
	st := s.statusOf(ring)
	complete, ahead := true, map[string]time.Duration{}
	for i, m := range ring.PNs {
		r, answered := reports[m.Address]
		if !answered {
			r = report{Subscribers: m.Users, Complete: true}
		}
		st.Nodes[i].Version, complete = r.Version, complete && r.Complete
		st.Subscribers, st.Users, st.Calls = st.Subscribers+r.Subscribers, st.Users+r.Registered, st.Calls+r.Calls
		st.Backlog = st.Backlog.With(r.Backlog)
		if st.Alarms = append(st.Alarms, r.Alarms...); !r.Clock.IsZero() {
			ahead[m.Address] = r.Clock.Sub(r.received)
		}
	}
	phones, conditions := withPhones(ring.PNs, reports), monitor.RingAlarms(ring, complete, ahead)
	s.phones.Store(&phones)
	conditions = append(conditions, s.accessAlarms(phones, slices.Concat(st.Alarms, conditions))...)
	conditions = append(conditions, monitor.NumberAlarms(s.numbers.Last().Report())...)
	if s.cfg.ExposedCA != nil {
		conditions = append(conditions, monitor.CAAlarms(s.cfg.ExposedCA())...)
	}
	ofRing := s.alarms.ring.Update(conditions, time.Now())
	s.renewDuty(ring, ofRing, reports)
	st.Alarms = withNames(append(st.Alarms, ofRing...), ring.Names())
	for i, a := range st.Alarms {
		st.Alarms[i].Key = alarm.Key(a)
	}
	slices.SortStableFunc(st.Alarms, func(a, b api.Alarm) int {
		return cmp.Or(slices.Index(alarm.Severities, a.Severity)-slices.Index(alarm.Severities, b.Severity), a.Since.Compare(b.Since))
	})
	s.alarms.mu.Lock()
	defer s.alarms.mu.Unlock()
	maps.DeleteFunc(s.alarms.acks, func(key, _ string) bool { return !s.survey.lasts(st, key) })
	return st
}

// withNames puts the names of PNs into the texts of alarms. Their codes and keys keep the addresses.
func withNames(all []api.Alarm, names api.PNNames) []api.Alarm {
	for i, a := range all {
		all[i].Text, all[i].WhatToDo = names.In(a.Text), names.In(a.WhatToDo)
		all[i].CauseText, all[i].CauseWhatToDo = names.In(a.CauseText), names.In(a.CauseWhatToDo)
	}
	return all
}

func hasAlarm(st api.Status, key string) bool {
	return slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Key == key })
}

// acknowledged returns a copy of a list that says who has acknowledged each alarm.
func (a *alarms) acknowledged(list []api.Alarm) []api.Alarm {
	a.mu.Lock()
	defer a.mu.Unlock()
	list = slices.Clone(list)
	for i := range list {
		list[i].Known = a.acks[list[i].Key]
	}
	return list
}

// Acknowledge is that of admin.Source. It holds at this PN, until that restarts.
func (s *Source) Acknowledge(ctx context.Context, key string, known bool) error {
	if st, _ := s.Status(ctx); !hasAlarm(st, key) {
		return api.Errorf(api.NotFound, "there is no alarm %q", key).Advise("list them with 'bellwether alarm list'")
	}
	if known {
		if err := s.settle(ctx, key); err != nil {
			return err
		}
	}
	s.alarms.mu.Lock()
	defer s.alarms.mu.Unlock()
	if delete(s.alarms.acks, key); known {
		s.alarms.acks[key] = cmp.Or(admin.Caller(ctx), "unknown")
	}
	return nil
}
