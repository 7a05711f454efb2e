package service

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

func TestDecide(t *testing.T) {
	const bob, box = "sip:bob@x", "sip:voicemail@x;target=sip%3Abob%40x;cause="
	none, mailbox := state.UserServices{}, state.UserServices{RingSeconds: 7}
	login := Decision{Target: "sip:voicemail@x;prompt=mailbox"}
	for _, tt := range []struct {
		name     string
		services state.UserServices
		request  string // method, URI, and a header
		event    Event
		want     Decision
	}{
		{"no services", none, "INVITE " + bob, Busy, Decision{}},
		{"the phones ring first", mailbox, "INVITE " + bob, Offered, Decision{RingTime: 7 * time.Second}},
		{"declined", mailbox, "INVITE " + bob, EventOf(603), Decision{Target: box + "486"}},
		{"no answer", mailbox, "INVITE " + bob, NoAnswer, Decision{Target: box + "408"}},
		{"a withheld caller", mailbox, "INVITE " + bob + " Privacy:id", Unreachable, Decision{Target: box + "480", Withhold: true}},
		{"a refusal that is not about the user", mailbox, "INVITE " + bob, EventOf(420), Decision{}},
		{"a text message", mailbox, "MESSAGE " + bob, Offered, Decision{}},
		{"an attended transfer", mailbox, "INVITE " + bob + " Replaces:a", Offered, Decision{}},
		{"a call to one phone", mailbox, "INVITE " + bob + ";gr=a", Offered, Decision{}},
		{"an attendant comes first", state.UserServices{RingSeconds: 7, Attendant: true}, "INVITE " + bob, Offered, Decision{Target: "sip:attendant@x;target=sip%3Abob%40x"}},
		{"the own mailbox", mailbox, "INVITE sip:%2A97;phone-context=x@x", Dialled, Decision{Target: "sip:voicemail@x", Assert: bob}},
		{"the same without one", none, "INVITE sip:*97@x", Dialled, login},
		{"any mailbox", mailbox, "INVITE sip:*98@x", Dialled, login},
		{"another number", mailbox, "INVITE sip:*971@x", Dialled, Decision{}},
	} {
		words := strings.Fields(tt.request + " Subject:x")
		m, err := sipmsg.Parse([]byte(words[0] + " " + words[1] + " SIP/2.0\r\nVia: SIP/2.0/UDP a;branch=z9hG4bK1\r\nFrom: <sip:a@x>;tag=1\r\nTo: <" + bob +
			">\r\nCall-ID: 1\r\nCSeq: 1 " + words[0] + "\r\n" + words[2] + "\r\n\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got := Decide(User{bob, "x", tt.services}, m, tt.event); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}
