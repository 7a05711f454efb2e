package texts

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/sms"
)

func TestSendAndList(t *testing.T) {
	a := Admin{
		Directory: sms.Directory{State: state.New(), Domain: "x"},
		Identity:  func(name string) (string, error) { return "sip:" + name + "@x", nil },
		Record: func(_ context.Context, _, target, detail string) {
			if strings.Contains(target+detail, "private") {
				t.Errorf("the audit log has %q", detail)
			}
		},
	}
	a.Commit = func(_ context.Context, cmd state.Command) (state.Result, error) {
		next, results := a.State.Apply(a.State.Index()+1, []state.Command{cmd})
		a.State = next
		return results[0], results[0].Check()
	}
	commit := func(cmd state.Command) {
		if _, err := a.Commit(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	for i, name := range []string{"alice", "bob"} {
		commit(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
			IMPI: name, Realm: "x", AKA: &state.AKA{K: make([]byte, 16), OPc: make([]byte, 16)},
			Identities: []state.Identity{{URI: "sip:" + name + "@x"}, {URI: fmt.Sprint("tel:1555010000", i)}, {URI: fmt.Sprintf("sip:00101%d@x", i), Barred: true}},
		}}}})
	}
	for _, tt := range []struct {
		text api.NewSMS
		want string
	}{
		{api.NewSMS{To: "alice", Text: "private"}, "sip:Bellwether@x sip:alice@x 1 not registered"},
		{api.NewSMS{To: "+1 555 010-0001", From: "alice", Text: strings.Repeat("private", 30)}, "sip:alice@x tel:15550100001 2"},
		{api.NewSMS{To: "alice", From: "a <b>@c:d", Text: "private"}, "sip:a%20%3Cb%3E%40c%3Ad@x"},
		{api.NewSMS{To: "+15550100009", Text: "x"}, "no subscriber's"},
		{api.NewSMS{To: "alice"}, "empty"},
		{api.NewSMS{To: "alice", Text: "x", From: "001011"}, "barred"},
		{api.NewSMS{To: "alice", Text: "x", From: "Twelve signs"}, "cannot show"},
		{api.NewSMS{To: "alice", Text: "x", From: "a\r\nb"}, "cannot show"},
		{api.NewSMS{To: "alice", Text: "x", ValidSeconds: 1 << 62}, "validity"},
		{api.NewSMS{To: "alice", Text: strings.Repeat("x", 40_000)}, "more than 255"},
	} {
		m, err := a.SendSMS(t.Context(), tt.text)
		if got := fmt.Sprintln(m.From, m.To, m.Parts, m.Reason, err); !strings.Contains(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
	commit(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "alice"}})
	for q, want := range map[api.SMSQuery]string{
		{Limit: 2}:                "4 removed, 3 waiting, next 3",
		{Limit: 2, After: "3"}:    "2 waiting, 1 removed, next ",
		{Limit: 9, Waiting: true}: "3 waiting, 2 waiting, next ",
		{Limit: 9, User: "bob"}:   "3 waiting, 2 waiting, next ",
	} {
		page, err := a.ListSMS(t.Context(), q)
		got := ""
		for _, m := range page.Messages {
			got += fmt.Sprintf("%d %s, ", m.ID, m.State)
		}
		if got += "next " + page.Next; got != want || page.Waiting != 2 {
			t.Errorf("%+v: got %q, %d waiting, %v", q, got, page.Waiting, err)
		}
	}
	for _, tt := range []struct {
		id   uint64
		want string
	}{{3, "{3 2} <nil>"}, {2, "it is cancelled"}, {1, "it is removed"}, {9, "no message 9"}} {
		if got := fmt.Sprint(a.CancelSMS(t.Context(), tt.id)); !strings.Contains(got, tt.want) {
			t.Errorf("cancel %d: got %q, want %q", tt.id, got, tt.want)
		}
	}
}
