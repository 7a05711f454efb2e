package configure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/hours"
	"bellwether/media/mediaserver/attendant"
)

// maxDoubts is how many are listed.
const maxDoubts = 100

// ConfigDoubts implements api.ConfigSource.
func (s *System) ConfigDoubts(ctx context.Context) ([]api.ConfigDoubt, error) {
	d, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	return d.doubts(), nil
}

// doubts runs the checks of new values on the stored ones.
func (d *draft) doubts() []api.ConfigDoubt {
	st, all := d.plan.State, []api.ConfigDoubt{}
	add := func(object string, err error) {
		if err != nil && len(all) < maxDoubts {
			text, advice, _ := strings.Cut(err.Error(), "; ")
			all = append(all, api.ConfigDoubt{Object: object, Text: text, WhatToDo: advice})
		}
	}
	addPublic := func(object, number string) {
		if number != "" {
			add(object, dialplan.CheckPublic(st, number))
		}
	}
	area, _ := d.setting(state.AreaCodeSetting)
	add("setting "+state.AreaCodeSetting, dialplan.CheckAreaCode(st, area))
	if ring := d.plan.Ring; ring != nil {
		for _, pn := range slices.Sorted(maps.Keys(ring.Names)) {
			add("PN "+ring.Names.Of(pn), dialplan.CheckAreaCode(st, ring.Sites.PNs[pn].AreaCode))
			addPublic("PN "+ring.Names.Of(pn), ring.Sites.PNs[pn].EmergencyCallerID)
		}
	}
	for _, t := range st.Trunks() {
		addPublic("trunk "+t.Name, t.Number)
	}
	for c := range st.Callers() {
		addPublic("caller id of "+d.userName(c.IMPI), c.Number)
		addPublic("emergency caller id of "+d.userName(c.IMPI), c.EmergencyNumber)
	}
	for u := range st.AllMMTel() {
		for _, blocked := range u.Blocked {
			add("user "+d.userName(u.IMPI), dialplan.CheckCaller(st, d.domain, blocked))
		}
	}
	for r := range st.Routes() {
		if err := dialplan.CheckRoute(st, r); err != nil {
			add("route "+r.Match, fmt.Errorf("%w; then run 'bellwether route remove %s'", err, api.ShellQuote(r.Match)))
		}
	}
	for e := range st.Extensions() {
		if e.Hours != nil {
			add("hours "+e.Number, hours.CheckZone(e.Hours.Timezone))
		}
	}
	for _, g := range st.AgentGroups() {
		add("agent group "+g.Name, hours.CheckZone(g.Timezone))
	}
	add("voicemail operator", dialplan.CheckTarget(st, d.domain, d.media.Voicemail.Operator))
	for _, identity := range slices.Sorted(maps.Keys(d.attendants)) {
		if plan, err := attendant.Parse([]byte(d.attendants[identity].Menu)); err == nil {
			for _, doubt := range plan.Doubts(st, d.domain) {
				add("attendant "+d.short(identity), doubt)
			}
		}
	}
	return all
}

// restores reports whether a request brings back what a system had stored: it is a rollback, or
// an export for an empty system. That includes the repetition of such an apply that was cut off.
func (t *trial) restores() bool {
	isEmpty := func(c api.Config) bool { return len(c.Users)+len(c.Routes) == 0 }
	switch {
	case t.request.Rollback:
		return true
	case !t.request.Exported:
		return false
	case isEmpty(t.before.Config):
		return true
	}
	last, err := t.sys.readSaved()
	return err == nil && last.Pending != nil && isEmpty(last.Config)
}

// warnOfDoubts names the values that only a restore lets pass.
func (t *trial) warnOfDoubts() {
	if !t.plan.Rule.Restoring || len(t.result.Changes) == 0 {
		return
	}
	for _, d := range t.doubts() {
		t.warn(d.Object + ": " + d.Text + "; " + d.WhatToDo)
	}
}
