package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// maxEvents bounds the events on the list; the one longest ago goes first.
const maxEvents = 256

const (
	// eventFor is how long an event that mends itself, such as a restarted
	// child, stays on the list after it happened last.
	eventFor = 10 * time.Minute
	// lostFor is how long lost registrations are told: by then the phones,
	// which register for an hour as a rule, are back.
	lostFor = time.Hour

	unstableWithin = time.Minute
	unstableAfter  = 3 // changes of leader within that time
)

// alarms are the alarms that this process knows of: events, which
// stay for some minutes, and conditions, which stay for as long as they hold.
type alarms struct {
	mu         sync.Mutex
	events     map[string]event     // by node and code
	conditions map[string]api.Alarm // by code
}

// event is an alarm about what happened. Its Since is when it happened first.
type event struct {
	api.Alarm
	last time.Time
}

func newAlarms() *alarms {
	return &alarms{events: map[string]event{}, conditions: map[string]api.Alarm{}}
}

// raise puts an event on the list, or renews it.
func (a *alarms) raise(al api.Alarm, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	al.Since = now
	a.happened(event{al, now})
}

// happened puts an event on the list, or joins it with what is known of it. It is
// called with mu held.
func (a *alarms) happened(e event) {
	key := e.Node + " " + e.Code
	if old, ok := a.events[key]; ok {
		since := old.Since
		if e.Since.Before(since) {
			since = e.Since
		}
		if old.last.After(e.last) {
			e = old
		}
		e.Since = since
	}
	a.events[key] = e
	if len(a.events) > maxEvents {
		oldest := slices.MinFunc(slices.Collect(maps.Values(a.events)), func(x, y event) int { return x.last.Compare(y.last) })
		delete(a.events, oldest.Node+" "+oldest.Code)
	}
}

// known is what other fronts are told.
func (a *alarms) known() []rpc.KnownAlarm {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := make([]rpc.KnownAlarm, 0, len(a.events)+len(a.conditions))
	for _, e := range a.events {
		out = append(out, rpc.KnownAlarm{Code: e.Code, Node: e.Node, Text: e.Text, Since: e.Since, Last: e.last})
	}
	for _, al := range a.conditions {
		out = append(out, rpc.KnownAlarm{Code: al.Code, Node: al.Node, Since: al.Since})
	}
	return out
}

// learn takes what another front knows: events of which this one did not hear, and
// since when there are the conditions that both see.
func (a *alarms) learn(list []rpc.KnownAlarm) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range list {
		k.Since = k.Since.Round(time.Microsecond) // as it was sent
		if al, ok := a.conditions[k.Code]; ok && k.Last.IsZero() && al.Node == k.Node && k.Since.Before(al.Since) {
			al.Since = k.Since
			a.conditions[k.Code] = al
		}
		if d, ok := alarm.Find(k.Code); ok && !k.Last.IsZero() {
			_, subject, _ := strings.Cut(k.Code, ":")
			al := d.Alarm(subject, k.Node, k.Text)
			al.Since = k.Since
			a.happened(event{al, k.Last})
		}
	}
}

// hold says which conditions there are now. Their Since is when they were
// first said to be.
func (a *alarms) hold(list []api.Alarm, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := make(map[string]api.Alarm, len(list))
	for _, al := range list {
		al.Since = now
		if old, ok := a.conditions[al.Code]; ok {
			al.Since = old.Since
		}
		next[al.Code] = al
	}
	a.conditions = next
}

// current lists the alarms: the worst first, of these the oldest.
func (a *alarms) current(now time.Time) []api.Alarm {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := make([]api.Alarm, 0, len(a.conditions)+len(a.events))
	for _, al := range a.conditions {
		if d, _ := alarm.Find(al.Code); now.Sub(al.Since) >= d.After {
			out = append(out, al)
		}
	}
	for code, e := range a.events {
		if now.Sub(e.last) > eventFor {
			delete(a.events, code)
			continue
		}
		out = append(out, e.Alarm)
	}
	slices.SortFunc(out, func(x, y api.Alarm) int {
		return cmp.Or(cmp.Compare(slices.Index(alarm.Severities, x.Severity), slices.Index(alarm.Severities, y.Severity)), x.Since.Compare(y.Since), cmp.Compare(x.Code, y.Code))
	})
	return out
}

// conditions are the alarms that follow from how things are.
func (mon *Monitor) conditions(now time.Time) []api.Alarm {
	var out []api.Alarm
	say := func(d alarm.Definition, subject, node, format string, args ...any) {
		out = append(out, d.Alarm(subject, node, fmt.Sprintf(format, args...)))
	}
	own := mon.cfg.Node
	seen := mon.cfg.Hub.Picture()
	up := seen.Nodes
	standing := mon.cfg.Controller.Standing()
	leader, led := mon.cfg.Controller.Leader()
	if n := mon.elections.see(leader, now); n > unstableAfter {
		say(alarm.UnstableLeader, "", own, "%d leader elections within a minute", n)
	}
	missing := false
	for _, name := range mon.cfg.Controller.Voters() {
		missing = missing || !up[name]
	}
	switch {
	case standing.Text != "":
		d, _ := alarm.Find("controllers_" + standing.Phase)
		al := d.Alarm("", own, standing.Text)
		al.WhatToDo = standing.WhatToDo
		out = append(out, al)
	case !led && missing:
		say(alarm.NoQuorum, "", own, "no quorum: a majority of the controllers is unreachable")
	case !led:
		say(alarm.NoLeader, "", own, "the controllers are up but have no leader")
	}
	down := map[string]bool{}
	for _, n := range mon.members() {
		switch rejection := mon.cfg.Mesh.Rejection(n); {
		case !up[n] && rejection != "":
			down[n] = true
			say(alarm.NodeDown, n, n, "%s", rejection)
			out[len(out)-1].WhatToDo = alarm.HandshakeAdvice
		case !up[n]:
			down[n] = true
			say(alarm.NodeDown, n, n, "%s", cmp.Or(mon.cfg.Mesh.Refused()[n], "node "+n+" is down"))
		case mon.timeline.flaps(n, time.Now()):
			say(alarm.NodeDown, n, n, "node %s keeps going down", n)
		}
	}
	for w := range mon.cfg.Controller.State().Workers() {
		if _, ok := seen.Loads[w.Group]; !ok && !down[w.Node] {
			why := ""
			if _, linked := seen.Processes[w.Node]; !linked {
				why = ": the worker process of node " + w.Node + " is down"
			}
			say(alarm.WorkerDown, w.ID, w.Node, "worker %s is down%s", w.ID, why)
		}
	}
	for id, l := range seen.Loads {
		if g, ok := mon.cfg.Controller.State().Group(id); ok && l.Lost > 0 && l.LostAgo < lostFor {
			w, _ := mon.cfg.Controller.State().Worker(g.Serving)
			say(alarm.RegistrationsLost, w.ID, w.Node, "worker %s lost the registrations of %s: its disk was lost, or they were under way or expired when it was down", w.ID, users(l.Lost))
		}
	}
	for node, r := range seen.Reports {
		switch {
		case r.CDRError != "":
			say(alarm.CallRecordsFailed, node, node, "node %s cannot write call records: %s; %d lost since its worker process started", node, r.CDRError, r.CDRLost)
		case r.CDRLost > 0:
			say(alarm.CallRecordsFailed, node, node, "node %s lost %d call records since its worker process started", node, r.CDRLost)
		}
		if n := r.Dropped[rpc.Defect]; n > 0 {
			say(alarm.Defect, node, node, "the worker process of node %s has hit %d internal errors since it started", node, n)
		}
		for id, why := range r.Refused {
			say(alarm.WorkerRefused, node+"/"+id, node, "worker %s of node %s: %s", id, node, why)
		}
	}
	if !led {
		out = append(out, silentAlarms(mon.cfg.Controller.State(), seen.Reports)...)
	}
	for _, c := range mon.cfg.Mesh.Cuts() {
		say(alarm.WayCut, c.One+"/"+c.Other, c.One, "the direct link between nodes %s and %s is down; a third node relays", c.One, c.Other)
	}
	for _, node := range mon.cfg.Controller.Differing() {
		say(alarm.StateDiffers, node, node, "the cluster state of node %s differs from that of node %s", node, own)
	}
	for _, node := range mon.cfg.Hub.Doubled(now) {
		say(alarm.NodeTwice, node, node, "two machines claim to be node %s", node)
	}
	mon.timeline.noteWorkers(seen.Processes)
	out = append(out, pairAlarms(mon.timeline.facts(mon.cfg.Controller.State(), now))...)
	out = append(out, membershipAlarms(mon.cfg.Controller.State(), mon.cfg.Controller.Members(), own)...)
	out = append(out, singlePointAlarms(mon.cfg.Controller.Voters(), len(mon.cfg.Controller.Membership().Get().Members), led)...)
	out = append(out, familyAlarms(mon.cfg.Controller.State())...)
	out = append(out, mon.addressAlarms.list(now)...)
	out = append(out, fitnessAlarms(mon.Fitness(seen))...)
	out = append(out, applicationServerAlarms(seen.Reports)...)
	out = append(out, callRecordAlarms(mon.cfg.Controller.State())...)
	out = append(out, amrAlarms(seen.Reports)...)
	out = append(out, storeLossAlarms(seen.Reports)...)
	out = append(out, mon.voicemail.alarms(mon.cfg.Controller.State(), seen, now)...)
	out = append(out, refusedCallAlarms(seen.Reports)...)
	out = append(out, mediaPortAlarms(seen.Reports)...)
	out = append(out, mon.hssRefusals.alarms(seen.Reports, now)...)
	out = append(out, diameterAlarms(seen.Reports)...)
	out = append(out, mon.webProxies.alarms(now, mon.cfg.Controller.State())...)
	if st := mon.cfg.Controller.State(); hasWebProxy(st) {
		out = append(out, expiryAlarms(now, keepDays(st), mon.cfg.OldestMessage())...)
	}
	out = append(out, trunkAlarms(mon.cfg.Controller.State(), mon.trunks.get(now))...)
	out = append(out, AccessAlarms(mon.access.of(mon.cfg.Controller.State()), dialplan.Sites{}, out)...)
	out = append(out, serviceAlarms(mon.cfg.Controller.State())...)
	return append(out, mon.cfg.Conditions(now)...)
}

// silentAlarms tell which workers serve nobody while there is no leader.
func silentAlarms(st *state.State, reports map[string]rpc.LoadMsg) []api.Alarm {
	var out []api.Alarm
	for node, r := range reports {
		var silent []string
		for _, l := range r.Groups {
			if g, ok := st.Group(l.Group); ok && l.Silent && !slices.Contains(silent, g.Serving) {
				silent = append(silent, g.Serving)
			}
		}
		if slices.Sort(silent); len(silent) > 0 {
			out = append(out, alarm.Silenced.Alarm(node, node, fmt.Sprintf("%s on node %s stopped serving: no quorum, so their users have no service", strings.Join(silent, ", "), node)))
		}
	}
	return out
}

// pairAlarms tell of groups that nobody, or not who should, serves or backs up.
func pairAlarms(f cause.Facts) []api.Alarm {
	st, now := f.State, f.Now
	var out []api.Alarm
	say := func(d alarm.Definition, w state.Worker, format string, args ...any) {
		out = append(out, d.Alarm(w.ID, w.Node, fmt.Sprintf(format, args...)))
	}
	nodes := map[string]bool{}
	elsewhere := map[state.Kind]map[string]bool{}
	for w := range st.Workers() {
		nodes[w.Node] = true
		if elsewhere[w.Kind] == nil {
			elsewhere[w.Kind] = map[string]bool{}
		}
		elsewhere[w.Kind][w.Node] = true
	}
	spent := failover.Takeovers(st, now)
	limit := st.Number(state.TakeoversSetting, state.DefaultTakeovers)
	for w := range st.Workers() {
		g, _ := st.Group(w.Group)
		leaving := st.Leaving(w.Node) // node_leaving stands for its drain and its failover
		switch {
		case w.Mode == state.Drained && !leaving:
			say(alarm.Drained, w, "worker %s was drained by %s", w.ID, w.ModeBy)
		case w.Mode == state.Paused:
			say(alarm.Paused, w, "worker %s was paused by %s", w.ID, w.ModeBy)
		}
		if n := spent[g.ID]; n >= limit {
			say(alarm.Frozen, w, "the group of %s failed over %d times within an hour", w.ID, n)
		}
		switch {
		case f.Unserved(g):
			say(alarm.Unserved, w, "the group of %s has no service (%s)", w.ID, users(g.Users))
			if cause.Empty(st, g.ID) {
				out[len(out)-1].Severity = alarm.Warning
			}
		case g.Standby() != "" && !g.Synced:
			say(alarm.OutOfSync, w, "standby %s of the group of %s is out of sync", g.Standby(), w.ID)
		case g.Standby() == "" && len(elsewhere[w.Kind]) > 1:
			say(alarm.Unpaired, w, "the group of %s has no standby", w.ID)
		case g.Standby() == "" && len(nodes) > 1:
			say(alarm.NoStandby, w, "no other node has a %s worker as standby for %s", w.Kind, w.ID)
		}
		if g.Serving != "" && g.Serving != w.ID && !leaving {
			say(alarm.TakenOver, w, "%s is failed over to %s: %s", w.ID, g.Serving, f.Stays(w))
		}
	}
	return out
}

func users(n int) string {
	if n == 1 {
		return "1 user"
	}
	return fmt.Sprintf("%d users", n)
}

// elections remember when this node saw a new leader.
type elections struct {
	mu   sync.Mutex
	last string
	at   []time.Time // at most maxElections, the newest last
}

const maxElections = 100

// see notes who leads now, "" for nobody, and returns how often a leader was
// seen to begin within the last minute; the first one of all does not count.
func (e *elections) see(leader string, now time.Time) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	if leader != "" && leader != e.last {
		if e.last != "" {
			e.at = append(e.at, now)
		}
		e.last = leader
	}
	e.at = slices.DeleteFunc(e.at, func(t time.Time) bool { return now.Sub(t) > unstableWithin })
	if n := len(e.at) - maxElections; n > 0 {
		e.at = slices.Delete(e.at, 0, n)
	}
	return len(e.at)
}

// members are the nodes that should be up.
func (mon *Monitor) members() []string {
	return expectedUp(mon.cfg.Controller.State(), mon.cfg.Controller.Members())
}
