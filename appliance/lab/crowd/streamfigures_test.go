package crowd

import (
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/cscf/sipmsg"
)

func TestAStreamPhonesOutageEndsWhenItRings(t *testing.T) {
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	for name, tt := range map[string]struct {
		calls []probe
		want  time.Duration
	}{
		"a call waits for the phone":   {[]probe{{at(0), at(3)}, {at(1), at(3)}}, 3},
		"calls fail until it is back":  {[]probe{{at(0), at(0)}, {placed: at(1)}, {placed: at(2)}, {at(3), at(5)}}, 4},
		"a later call rings first":     {[]probe{{at(0), at(7)}, {at(1), at(2)}}, 2},
		"the phone does not come back": {[]probe{{at(0), at(0)}, {placed: at(1)}}, 19},
	} {
		if got := outage(tt.calls, at(20)); got != tt.want*time.Second {
			t.Errorf("%s: %v, want %v", name, got, tt.want*time.Second)
		}
	}
}

func TestTransportsAddUp(t *testing.T) {
	quick, slow := StreamPhone{Transport: sipmsg.TLS, Habit: phone.Linphone}, StreamPhone{Transport: sipmsg.TLS, Habit: phone.Baresip}
	bad := Verdict{Streams: []StreamResult{
		{Transport: sipmsg.WSS, Habit: phone.JsSIP, Outage: time.Second, Calls: 2, Refusal: syscall.ECONNREFUSED},
		{StreamPhone: slow, Outage: 15 * time.Second, Unreachable: true, Calls: 15, Missed: 15, ByeLost: true},
		{StreamPhone: quick, Outage: 3 * time.Second, Calls: 4},
	}}
	good := Verdict{Streams: []StreamResult{{StreamPhone: quick, Outage: time.Second, Calls: 3}, {StreamPhone: quick, Calls: 3}}}
	sum := Sum([]Verdict{bad, good}).Transports
	if want := `time until a call rings a phone behind a NAT:
on   acts like   median       at most   calls missed  refused  BYEs lost
TLS  linphone     1.0 s         3.0 s        0 of 10        0          0
TLS  baresip     15.0 s   over 15.0 s       15 of 15        0          1
WSS  JsSIP        1.0 s         1.0 s         0 of 2        1          0
`; sum.Table() != want {
		t.Errorf("got\n%swant\n%s", sum.Table(), want)
	}
	if want := "TLS 3.0 s to over 15.0 s, WSS 1.0 s"; sum.Line() != want {
		t.Errorf("got %q, want %q", sum.Line(), want)
	}
	bound := func(phone.Habit) time.Duration { return 2 * time.Second }
	if b, g := bad.StreamFailures(bound), good.StreamFailures(bound); len(b) != 4 || len(g) != 0 {
		t.Errorf("the failures are %q and %q, want four and none", b, g)
	}
}
