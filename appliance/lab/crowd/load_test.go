package crowd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestFailuresOfTheLoadAreChargedOnce(t *testing.T) {
	var l load
	l.failed(&l.lost.RingingLost, errors.New("one"))
	for range maxLoadFailures + 4 {
		l.failed(&l.lost.RegistrationsLost, errors.New("more"))
	}
	v := Verdict{Failures: []string{"before"}}
	l.charge(&v)
	if v.RingingLost != 1 || v.RegistrationsLost != maxLoadFailures+4 || v.ConfirmedLost != 0 || len(v.Failures) != 1+maxLoadFailures+1 ||
		!strings.Contains(v.Failures[1], "one") || !strings.Contains(v.Failures[len(v.Failures)-1], "5 more") {
		t.Errorf("%+v", v)
	}
	again := Verdict{}
	l.charge(&again)
	if again.Lost() || again.RegistrationsLost != 0 {
		t.Errorf("charged twice: %+v", again)
	}
}

func TestACrowdNeedsUsersForItsLoad(t *testing.T) {
	cfg := Config{Calls: 1, Ringing: 1, Local: netip.MustParseAddr("127.0.0.1"), Proxies: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:5060")}, Domain: "x.test"}
	for range 8 {
		cfg.Users = append(cfg.Users, "u")
	}
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	cfg.Load.Calls = 1
	if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), "10 are needed") {
		t.Errorf("error %v", err)
	}
}

func TestEachGroupThatUsersAreServedByHasALane(t *testing.T) {
	cfg := Config{Calls: 6, Ringing: 4, Local: netip.MustParseAddr("127.0.0.1"), Proxies: []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:5060")}, Domain: "x.test"}
	for i := range 36 {
		cfg.Users = append(cfg.Users, fmt.Sprint(i))
	}
	for lanes, want := range map[int]int{4: 4, 12: 7} {
		cfg.Lanes = lanes
		c, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		next := 0
		err = c.Cover(t.Context(), func(context.Context, string) ([]string, error) {
			next++
			return []string{fmt.Sprint("p", next%7), fmt.Sprint("s", next%7)}, nil
		})
		covered := 0
		for i := range 8 {
			if c.Covers(fmt.Sprint("p", i)) && c.Covers(fmt.Sprint("s", i)) {
				covered++
			}
		}
		if err != nil || len(c.lanes) != want || covered != want {
			t.Errorf("of %d lanes there are %d, which cover %d of 7 pairs of groups: %v", lanes, len(c.lanes), covered, err)
		}
		c.Close()
	}
}
