package ladder

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/ladder/laddertest"
)

// said is the trace of a few messages between alice and bob: each is a start line
// with the CSeq, and "in" for one within a dialog.
func said(lines ...string) api.Trace {
	var t api.Trace
	for i, l := range lines {
		f := strings.Split(l, ", ")
		to := "<sip:bob@example.org>"
		if len(f) > 2 {
			to += ";tag=b"
		}
		t.Messages = append(t.Messages, api.TraceMessage{At: laddertest.Begin.Add(time.Duration(i) * time.Second), Raw: fmt.Sprintf(
			"%s\r\nFrom: <sip:alice@example.org>;tag=a\r\nTo: %s\r\nCall-ID: c\r\nCSeq: %s\r\n\r\n", f[0], to, f[1])})
	}
	return t
}

func TestAnExchangeSaysHowItGoes(t *testing.T) {
	const invite, bye = "INVITE sip:b SIP/2.0, 1 INVITE", "BYE sip:b SIP/2.0, 3 BYE, in"
	for name, tt := range map[string]struct {
		messages []string
		want     string
	}{
		"nobody has answered":              {[]string{invite, "SIP/2.0 100 Trying, 1 INVITE"}, "call trying 0"},
		"it rings":                         {[]string{invite, "SIP/2.0 180 Ringing, 1 INVITE, in"}, "call ringing 0"},
		"it is refused":                    {[]string{invite, "SIP/2.0 486 Busy Here, 1 INVITE, in", "ACK sip:b SIP/2.0, 1 ACK, in"}, "call 486 Busy Here 486"},
		"it is tried again with a secret":  {[]string{invite, "SIP/2.0 407 Who, 1 INVITE, in", "INVITE sip:b SIP/2.0, 2 INVITE", "SIP/2.0 183 Soon, 2 INVITE, in"}, "call ringing 0"},
		"it is cancelled":                  {[]string{invite, "CANCEL sip:b SIP/2.0, 1 CANCEL", "SIP/2.0 200 OK, 1 CANCEL", "SIP/2.0 487 Ended, 1 INVITE, in"}, "call 487 Ended 487"},
		"a change is refused":              {[]string{invite, "SIP/2.0 200 OK, 1 INVITE, in", "INVITE sip:b SIP/2.0, 2 INVITE, in", "SIP/2.0 488 No, 2 INVITE, in"}, "call confirmed 0"},
		"it has ended":                     {[]string{invite, "SIP/2.0 200 OK, 1 INVITE, in", bye, "SIP/2.0 200 OK, 3 BYE, in"}, "call ended 0"},
		"only its end is held":             {[]string{bye, "SIP/2.0 481 Gone, 3 BYE, in"}, "call ended 0"},
		"only a change is held":            {[]string{"INVITE sip:b SIP/2.0, 2 INVITE, in"}, "call confirmed 0"},
		"a registration after a challenge": {[]string{"REGISTER sip:h SIP/2.0, 1 REGISTER", "SIP/2.0 401 Who, 1 REGISTER, in", "REGISTER sip:h SIP/2.0, 2 REGISTER", "SIP/2.0 200 OK, 2 REGISTER, in"}, "registration 200 OK 200"},
		"a message without an answer":      {[]string{"MESSAGE sip:b SIP/2.0, 1 MESSAGE"}, "MESSAGE trying 0"},
		"what is no SIP":                   {[]string{"\x00, "}, " trying 0"},
	} {
		all := Exchanges(said(tt.messages...))
		if len(all) != 1 {
			t.Errorf("%s: %+v", name, all)
			continue
		}
		if x := all[0]; fmt.Sprint(x.What(), " ", x.State, " ", x.Status) != tt.want || x.Messages != len(tt.messages) || x.Last.Sub(x.Began) != time.Duration(len(tt.messages)-1)*time.Second {
			t.Errorf("%s: %+v, want %s", name, x, tt.want)
		}
	}
}

// TestARowGoesAsFarAsItsMessage: one that is lost on its way ends there, and its
// repetition is another one.
func TestARowGoesAsFarAsItsMessage(t *testing.T) {
	s := laddertest.New()
	d := laddertest.Dialog{CallID: "c", From: "sip:alice@example.org", To: "sip:bob@example.org", FromTag: "a", CSeq: 1}
	s.Send("INVITE", d, "alice", "p1", "s1")
	s.Wait(time.Second)
	s.Event("group of s1 goes from s1 to s2")
	d.CSeq = 2
	s.Send("INVITE", d, "alice", "p1", "s2", "i1", "s3", "p2", "bob").Answer("486 Busy Here", "b", 6, 0)
	var got []string
	for _, r := range New(s.Trace).Whole().Rows {
		got = append(got, fmt.Sprint(r.Text, r.Way))
	}
	if want := []string{"INVITE[0 1 2]", "group of s1 goes from s1 to s2[]", "s2[2]", "INVITE[0 1 2 3 4 5 6]", "486 Busy Here[6 5 4 3 2 1 0]"}; !slices.Equal(got, want) {
		t.Errorf("the rows are %q, want %q", got, want)
	}
}
