package configure

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

func (d *draft) exportSettings(e *export) {
	for _, s := range d.settings {
		value, set := d.setting(s.Name)
		switch {
		case s.Trial != nil: // it has yet to be confirmed
			value = s.Trial.Old
		case !set:
			value = s.Otherwise
		}
		if value != s.Otherwise && s.Name == api.WebhookSetting {
			e.Settings = append(e.Settings, api.ConfigSetting{Name: s.Name, Secret: new(api.Secret)})
		} else if value != s.Otherwise {
			e.Settings = append(e.Settings, api.ConfigSetting{Name: s.Name, Value: value})
		}
	}
	sortBy(e.Settings, func(s *api.ConfigSetting) string { return s.Name })
}

// trySettings begins with the country, by which others are read.
func (t *trial) trySettings() {
	all := t.request.Config.Settings
	if i := slices.IndexFunc(all, func(s api.ConfigSetting) bool { return s.Name == state.CountrySetting }); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	for i := range all {
		t.name("setting "+all[i].Name, &all[i])
	}
	for name, s := range unnamed(t, "setting", t.before.Settings) {
		t.fail(name, "", t.set(s.Name, ""))
	}
	for _, s := range all {
		switch name := "setting " + s.Name; {
		case !t.differs(name):
		case s.Name == api.WebhookSetting && s.Secret == nil:
			t.fail(name, "", api.Errorf(api.Invalid, "the URL of a webhook is a secret").Advise("write {file: FILE} or {env: VARIABLE}"))
		case s.Secret == nil:
			t.fail(name, "", t.set(s.Name, s.Value))
		case s.Secret.Given() || s.Secret.None:
			t.fail(name, "", t.set(s.Name, s.Secret.Value))
		default:
			t.waiting = append(t.waiting, api.MissingSecret{Kind: "setting", Name: s.Name, Field: "URL"})
		}
	}
}

// set gives a setting a value; "" is that of a new system.
func (t *trial) set(name, value string) error {
	i := slices.IndexFunc(t.settings, func(s api.Setting) bool { return s.Name == name })
	if i < 0 {
		unknown := &unknownWord{error: api.Errorf(api.NotFound, "there is no such setting").Advise("see 'bellwether settings list'"), word: name}
		for _, s := range t.settings {
			unknown.known = append(unknown.known, s.Name)
		}
		return unknown
	}
	s := t.settings[i]
	if s.Trial != nil {
		return api.Errorf(api.Conflict, "a new value waits to be confirmed").Advise("run 'bellwether settings confirm " + name + "', or 'settings rollback'")
	}
	was, _ := t.setting(name)
	parsed, err := t.sys.ParseSetting(t.plan.State, s, value)
	if err == nil {
		err = t.plan.Stage(state.Command{Set: &state.Set{Name: name, Value: parsed}})
	}
	if err != nil && name != api.WebhookSetting {
		return &unknownWord{err, value, s.Words}
	} else if err != nil {
		return api.Errorf(api.Invalid, "the secret is not the URL of a webhook").Advise("give one that begins with https://")
	}
	if ring := t.plan.Ring; ring != nil && name == state.AreaCodeSetting {
		ring.Sites.RingAreaCode = parsed
		t.plan.State = ring.Sites.InArea(t.plan.State, ring.Sites.Self)
	}
	if name == api.WebhookSetting && was != "" && parsed != "" && parsed != was {
		t.replaceSecret("setting "+name, "URL")
	}
	t.add("setting "+name, func(ctx context.Context) error {
		_, err := t.sys.Set(ctx, name, parsed, nil, 0)
		return err
	})
	return nil
}

func (d *draft) exportPNs(e *export) {
	if d.plan.Ring == nil {
		return
	}
	for _, pn := range slices.Sorted(maps.Keys(d.plan.Ring.Names)) {
		if l := d.plan.Ring.Sites.PNs[pn]; l != (dialplan.Location{}) {
			e.PNs = append(e.PNs, api.ConfigPN{PN: pn, Name: l.Name, Site: l.Site, AreaCode: l.AreaCode, EmergencyCallerID: l.EmergencyCallerID})
		}
	}
}

// tryPNs has a PN wait for the name that another gives up.
func (t *trial) tryPNs() {
	type change struct {
		address string
		pn      *api.ConfigPN
		err     error
	}
	var waiting []*change
	for i := range t.request.Config.PNs {
		pn, ring := &t.request.Config.PNs[i], t.plan.Ring
		if ring == nil {
			t.fail("PN "+pn.PN, "", api.Errorf(api.Invalid, "only a ring has PNs").Advise("run the command at a PN, or leave the section out"), reflect.ValueOf(pn).Elem())
			return
		}
		address := ring.Names.Address(pn.PN)
		if _, member := ring.Names[address]; !member && ring.Names.Address(pn.Name) != pn.Name { // it is the export of a ring with other addresses
			address = ring.Names.Address(pn.Name)
		}
		if differs := t.name("PN "+address, pn); differs {
			waiting = append(waiting, &change{address: address, pn: pn})
		}
	}
	for last := -1; len(waiting) != last; {
		last = len(waiting)
		for _, c := range waiting {
			c.err = t.setPN(c.address, c.pn)
		}
		waiting = slices.DeleteFunc(waiting, func(c *change) bool { return c.err == nil })
	}
	for _, c := range waiting {
		t.fail("PN "+c.address, "", c.err)
	}
}

func (t *trial) setPN(address string, pn *api.ConfigPN) (err error) {
	ring := t.plan.Ring
	if _, member := ring.Names[address]; !member {
		return &unknownWord{api.Errorf(api.NotFound, "the ring has no such PN").Advise("see 'bellwether pn list'"), pn.PN, slices.Sorted(maps.Values(ring.Names))}
	}
	named := func(text string) *string {
		if text == "" {
			return nil
		}
		return new(unless(api.ConfigNone, text))
	}
	s := api.PNSettings{Name: named(pn.Name), Site: named(pn.Site), AreaCode: named(pn.AreaCode), EmergencyCallerID: named(pn.EmergencyCallerID)}
	s.Restoring = t.plan.Rule.Restoring
	was := ring.Sites
	if ring.Sites, err = t.sys.Ring.WithPN(t.plan.State, was, address, s); err != nil {
		return err
	}
	if left := was.PNs[address].Site; left != "" && !slices.Contains(mapped(slices.Collect(maps.Keys(ring.Names)), ring.Sites.SiteOf), left) {
		for impi, site := range t.sites { // they follow the last PN of their site
			if site == left {
				t.sites[impi] = address
			}
		}
	}
	ring.Names = maps.Clone(ring.Names)
	ring.Names[address], t.plan.State = ring.Sites.PNs[address].Name, ring.Sites.InArea(t.plan.State, ring.Sites.Self)
	t.add("PN "+address, func(ctx context.Context) error {
		_, err := t.sys.AskRing(ctx, api.RingQuery{Op: api.SetPNOp, PN: address, Settings: s})
		return err
	})
	return nil
}
