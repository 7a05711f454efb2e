package openapi

import (
	"context"
	"encoding/json"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// source is an admintest.Source with a ring and a media server, in which the
// examples of the routes find what they name.
type source struct {
	*admintest.Source
	full bool // every field has a value; otherwise fields are zero, and lists nil
}

func newSource(t *testing.T, full bool) source {
	t.Helper()
	s := source{new(admintest.Source), full}
	if full {
		fill(reflect.ValueOf(s.Source).Elem())
	}
	s.State.Workers = append(s.State.Workers, api.Worker{ID: "p1"})
	s.State.Alarms = append(s.State.Alarms, api.Alarm{Key: "out_of_sync:p1"})
	s.Registered = append(s.Registered, api.User{Identity: "sip:alice@example.org"})
	s.SettingOf = append(s.SettingOf, api.Setting{Name: "ha.giveback"})
	s.Groups = append(s.Groups, api.AgentGroup{Name: "sales"})
	s.Unanswered = append(s.Unanswered, api.MissedCall{ID: "5f0c2a91", Group: "sales"})
	s.Banned = append(s.Banned, api.Ban{Prefix: netip.MustParsePrefix("192.0.2.0/24")})
	s.TrialEnd, s.MediaServer = noon, s
	s.Planned = func(api.PlanRequest) (api.Plan, error) { return sample[api.Plan](s) }
	s.Ran = func(api.PlanRun) (api.PlanResult, error) { return sample[api.PlanResult](s) }
	s.Traced = func(api.TraceQuery) api.Trace { trace, _ := sample[api.Trace](s); return trace }
	s.WatchFrom = func(send func(api.Event) bool) { e, _ := sample[api.Event](s); send(e) }
	var subscriber api.NewSubscriber
	_, hours := s.DialPlan().SetHours(t.Context(), api.HoursChange{Number: "alice", Closed: new("bob")})
	for _, err := range []error{
		json.Unmarshal([]byte(alice), &subscriber), s.AddSubscriber(t.Context(), subscriber, false),
		s.Grant(t.Context(), api.Grant{Name: "alice", Role: api.Viewer}), hours,
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// fill gives every exported field a value, and every list and map an entry.
func fill(v reflect.Value) {
	for _, known := range []any{noon, netip.MustParsePrefix("192.0.2.0/24"), netip.MustParseAddrPort("192.0.2.1:5060"), api.Viewer, api.Conflict} {
		if v.Type() == reflect.TypeOf(known) {
			v.Set(reflect.ValueOf(known))
			return
		}
	}
	filled := func(t reflect.Type) reflect.Value {
		v := reflect.New(t).Elem()
		fill(v)
		return v
	}
	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString("alice")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(0.5)
	case kind == reflect.Pointer:
		v.Set(filled(v.Type().Elem()).Addr())
	case kind == reflect.Slice:
		v.Set(reflect.Append(v, filled(v.Type().Elem())))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(filled(v.Type().Key()), filled(v.Type().Elem()))
	case kind == reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() {
				fill(field)
			}
		}
	}
}

func sample[T any](s source) (v T, err error) {
	if s.full {
		fill(reflect.ValueOf(&v).Elem())
	}
	return v, nil
}

func (s source) AskRing(ctx context.Context, q api.RingQuery) (json.RawMessage, error) {
	v, err := q.Ask(ctx, s)
	if err != nil {
		return nil, err
	}
	return json.Marshal(v)
}

func (s source) Ring(context.Context) (api.Ring, error) { return sample[api.Ring](s) }

func (s source) VirtualNodes(context.Context, string) ([]api.VirtualNode, error) {
	return sample[[]api.VirtualNode](s)
}

func (s source) LookupUser(context.Context, string) (api.RingUser, error) {
	return sample[api.RingUser](s)
}

func (s source) Mailbox(context.Context, string) (api.Mailbox, error) { return sample[api.Mailbox](s) }

func (s source) SetMailbox(context.Context, string, api.MailboxChange) (api.Mailbox, error) {
	return sample[api.Mailbox](s)
}

func (s source) Attendant(context.Context, string) (api.Attendant, error) {
	return sample[api.Attendant](s)
}

func (s source) SetAttendant(context.Context, string, api.AttendantChange) (api.Attendant, error) {
	return sample[api.Attendant](s)
}

func (s source) VoicemailSettings(context.Context) (api.VoicemailSettings, error) {
	return sample[api.VoicemailSettings](s)
}

func (s source) SetVoicemailSettings(context.Context, api.VoicemailSettingsChange) (api.VoicemailSettings, error) {
	return sample[api.VoicemailSettings](s)
}

func (source) SendTestEmail(context.Context, string) error { return nil }

func (s source) Mailboxes(context.Context, api.MediaListQuery) (api.MailboxPage, error) {
	return sample[api.MailboxPage](s)
}

func (s source) Attendants(context.Context, api.MediaListQuery) (api.AttendantPage, error) {
	return sample[api.AttendantPage](s)
}

func (source) Greeting(context.Context, string) ([]byte, error)       { return []byte("RIFF"), nil }
func (source) Prompt(context.Context, string, string) ([]byte, error) { return []byte("RIFF"), nil }

func (source) VoiceMessage(context.Context, string, string) ([]byte, error) {
	return []byte("RIFF"), nil
}

func (source) LeaveRing(context.Context, string, bool) error            { return nil }
func (source) SetPN(context.Context, string, api.PNSettings) error      { return nil }
func (source) Promote(context.Context, string) error                    { return nil }
func (source) RemoveMailbox(context.Context, string) error              { return nil }
func (source) DeleteVoiceMessage(context.Context, string, string) error { return nil }
func (source) RemoveAttendant(context.Context, string) error            { return nil }

const alice = `{"impi":"alice@example.org","realm":"example.org","identities":[{"uri":"sip:alice@example.org"}],"ha1":{"md5":"0123456789abcdef0123456789abcdef"}}`

func (source) References(context.Context, string) ([]api.Reference, error) {
	return []api.Reference{{Kind: api.ReferenceMailbox, Name: "64", Role: "member"}}, nil
}
