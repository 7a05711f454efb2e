package pnadmin

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// settings are those that a ring has.
var settings = append([]api.Setting{trunking.DSCPSetting, trunking.RelaySetting, trunking.SRTPSetting, webhookSetting, syslogSetting}, trunking.Settings...)

// inForce is trunking.InForce without secrets.
func inForce(st *state.State, x api.Setting) api.Setting {
	x = trunking.InForce(st, x)
	x.Value = shownValue(x.Name, x.Value)
	return x
}

func shownValue(name, value string) string {
	if name == webhookSetting.Name {
		return hostOnly(value)
	}
	return value
}

func parseSetting(st *state.State, names api.PNNames, name, value string) (string, error) {
	switch {
	case value == "":
		return "", nil
	case name == webhookSetting.Name:
		return parseWebhook(st, value)
	case name == syslogSetting.Name:
		return config.ParseAlarmSyslog(value)
	case name == dialplan.NoEmergencySetting:
		pns := strings.Fields(strings.ReplaceAll(value, ",", " "))
		for i, pn := range pns {
			pns[i] = names.Address(pn)
		}
		value = strings.Join(pns, ",")
	}
	return dialplan.ParseSetting(st, name, value)
}

// Settings is that of admin.Source.
func (s *Source) Settings(context.Context) (all []api.Setting, _ error) {
	st, sites := s.pn.Directory.DialPlan()
	st = sites.InArea(st, "")
	for _, x := range settings {
		all = append(all, inForce(st, x))
	}
	return all, nil
}

// Set is that of admin.Source.
func (s *Source) Set(ctx context.Context, name, value string, was *string, within time.Duration) (x api.Setting, err error) {
	st, sites := s.pn.Directory.DialPlan()
	st = sites.InArea(st, "")
	i := slices.IndexFunc(settings, func(x api.Setting) bool { return x.Name == name })
	switch {
	case i < 0:
		return x, api.Errorf(api.NotFound, "a ring has no setting %.60q", name).Advise("list them with 'bellwether settings list'")
	case within != 0:
		return x, admin.ErrTrial
	}
	if now := inForce(st, settings[i]).Value; was != nil && *was != now {
		return x, api.Errorf(api.Conflict, "%s has been changed to %q meanwhile", name, now).Advise("check it, and set it again")
	}
	if value, err = parseSetting(st, s.pn.Directory.Names(), name, value); err != nil {
		return x, api.Errorf(api.Invalid, "setting %s: %v", name, err)
	}
	cmd := state.Command{Set: &state.Set{Name: name, Value: value}}
	if err := cmd.Validate(); err != nil {
		return x, trunking.Refused(err)
	}
	if err := s.pn.Directory.ChangeDialPlan(context.WithoutCancel(ctx), []state.Command{cmd}, sites); err != nil {
		return x, unavailable(err)
	}
	s.Record(ctx, "settings set", name, name+" is "+cmp.Or(shownValue(name, value), "the default"))
	now := s.dialPlan()
	x = inForce(now.Ring.Sites.InArea(now.State, ""), settings[i])
	x.Notes = now.SettingNotes(ctx, name, st)
	return x, nil
}
