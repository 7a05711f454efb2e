package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func withSubscriberX() *State {
	s, _ := New().Apply(1, []Command{{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{{IMPI: "x", Identities: []Identity{{URI: "sip:x@x"}}}}}}})
	return s
}

func TestServicesAndExtensionsSurviveASnapshot(t *testing.T) {
	user := MMTel{
		IMPI: "x", ForwardAlways: "21", ForwardBusy: "mailbox:x", ForwardNoAnswer: "+4930123456", ForwardUnreachable: "alice", RingSeconds: 15,
		AlsoRing: "22", DoNotDisturb: true, Withhold: true, Blocked: []string{"+49900*"}, BlockAnonymous: true,
	}
	extensions := []Extension{
		{Number: "+4930555010", Hours: &OpeningHours{Week: "mon 09:00-17:00", Timezone: "UTC", ClosedDays: "12-25", Closed: "21", Night: true}},
		{Number: "60", Name: "Büro", Group: &RingGroup{Members: []Target{"22", "21"}, Strategy: Linear, RingSeconds: 10, Overflow: "70"}},
		{Number: "70", Room: &Room{PIN: "918273645"}},
		{Number: "71", Room: &Room{}},
	}
	s := changeDial(t, withSubscriberX(), "", DialPlanChange{PutMMTel: &user})
	for _, e := range extensions {
		s = changeDial(t, s, "", DialPlanChange{PutExtension: &e})
	}
	var snapshot bytes.Buffer
	if err := EncodeSnapshot(&snapshot, s); err != nil {
		t.Fatal(err)
	}
	s = must(DecodeSnapshot(&snapshot))
	if got, _ := s.MMTelOf("sip:x@x"); !reflect.DeepEqual(got, user) {
		t.Errorf("restored %+v, want %+v", got, user)
	}
	got := slices.Collect(s.Extensions())
	if !reflect.DeepEqual(got, extensions) {
		t.Errorf("restored %+v, want %+v", got, extensions)
	}
	if text := fmt.Sprintf("%v %+v %s", got, got, must(json.Marshal(got))); strings.Contains(text, "918273645") {
		t.Errorf("the PIN is shown: %s", text)
	}

	if _, ok := changeDial(t, s, "", DialPlanChange{PutExtension: &Extension{Number: "60"}}).Extension("60"); ok {
		t.Error("an empty extension is stored")
	}
	if _, ok := changeDial(t, s, "", DialPlanChange{PutMMTel: &MMTel{IMPI: "x"}}).MMTel("x"); ok {
		t.Error("empty services are stored")
	}
	s, _ = s.Apply(s.Index()+1, []Command{{RemoveSubscriber: &RemoveSubscriber{IMPI: "x"}}})
	if _, ok := s.MMTel("x"); ok {
		t.Error("the services outlast the subscriber")
	}
	changeDial(t, s, NotFound, DialPlanChange{PutMMTel: &user})
}

func TestInvalidServicesAndExtensionsAreRefused(t *testing.T) {
	group := func(members ...Target) *RingGroup {
		return &RingGroup{Members: members, Strategy: RingAll, RingSeconds: 20}
	}
	for name, cmd := range map[string]Command{
		"a target has a host":       MMTel{IMPI: "x", ForwardAlways: "21@example.net"}.Put(),
		"a target has a line break": MMTel{IMPI: "x", ForwardBusy: "21\r\n"}.Put(),
		"a mailbox has no user":     MMTel{IMPI: "x", ForwardNoAnswer: MailboxPrefix}.Put(),
		"a mailbox rings along":     MMTel{IMPI: "x", AlsoRing: "mailbox:x"}.Put(),
		"the phones ring too long":  MMTel{IMPI: "x", RingSeconds: MaxRingSeconds + 1}.Put(),
		"a blocked caller is empty": MMTel{IMPI: "x", Blocked: []string{""}}.Put(),
		"too many are blocked":      MMTel{IMPI: "x", Blocked: slices.Repeat([]string{"21"}, MaxBlocked+1)}.Put(),
		"there is no number":        Extension{Group: group("21")}.Put(),
		"a name has two lines":      Extension{Number: "60", Name: "a\nb", Group: group("21")}.Put(),
		"a group has no member":     Extension{Number: "60", Group: group()}.Put(),
		"a member is there twice":   Extension{Number: "60", Group: group("21", "21")}.Put(),
		"a member is a mailbox":     Extension{Number: "60", Group: group("mailbox:21")}.Put(),
		"a group is also a room":    Extension{Number: "60", Group: group("21"), Room: &Room{}}.Put(),
		"a PIN has a letter":        Extension{Number: "70", Room: &Room{PIN: "12x4"}}.Put(),
		"hours have no target":      Extension{Number: "60", Hours: &OpeningHours{Night: true}}.Put(),
	} {
		if _, results := withSubscriberX().Apply(2, []Command{cmd}); results[0].Err == nil || results[0].Err.Code != Invalid {
			t.Errorf("%s: got %v, want a refusal as invalid", name, results[0].Err)
		}
	}
}

func TestSimultaneousEditsAreBothKept(t *testing.T) {
	sales := func(night bool, members ...Target) Extension {
		return Extension{Number: "60", Group: &RingGroup{Members: members, Strategy: RingAll, RingSeconds: 20}, Hours: &OpeningHours{Closed: "21", Night: night}}
	}
	read, user := sales(false, "21"), MMTel{IMPI: "x", Withhold: true}
	before, _ := withSubscriberX().Apply(2, []Command{read.Put(), user.Put()})
	s, _ := before.Apply(3, []Command{
		sales(false, "21", "22").PutOver(read), sales(true, "21").PutOver(read),
		MMTel{IMPI: "x", Withhold: true, ForwardBusy: "21"}.PutOver(user), MMTel{IMPI: "x"}.PutOver(user),
	})
	if got, _ := s.Extension("60"); !reflect.DeepEqual(got, sales(true, "21", "22")) {
		t.Errorf("got %+v and %+v", got.Group, got.Hours)
	}
	if got, _ := s.MMTel("x"); !reflect.DeepEqual(got, MMTel{IMPI: "x", ForwardBusy: "21"}) {
		t.Errorf("got %+v", got)
	}
	if got, _ := before.Extension("60"); !reflect.DeepEqual(got, sales(false, "21")) {
		t.Error("the earlier state has changed")
	}

	none := Extension{Number: "60"}
	changeDial(t, s, Conflict, *Extension{Number: "60", Room: &Room{}}.PutOver(none).DialPlan)
	s, _ = s.Apply(4, []Command{none.Put(), sales(true, "21").PutOver(read)})
	if _, ok := s.Extension("60"); ok {
		t.Error("the night switch has brought a removed group back")
	}
}

func TestOpeningHoursEndWithTheirSubscriber(t *testing.T) {
	s := changeDial(t, withSubscriberX(), "", DialPlanChange{PutExtension: &Extension{Number: "x", Hours: &OpeningHours{Closed: "21"}}})
	if s, _ = s.Apply(s.Index()+1, []Command{{RemoveSubscriber: &RemoveSubscriber{IMPI: "x"}}}); s.HasExtensions() {
		t.Error("the next holder of the number would inherit them")
	}
}
