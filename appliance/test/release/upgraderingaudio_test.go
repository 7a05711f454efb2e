//go:build soak

package release

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestARelayedCallWithAPNOfARelease has a phone for each pair of owner and PN. Those at today's PN
// say that they are behind a NAT.
func TestARelayedCallWithAPNOfARelease(t *testing.T) {
	released := build(t, previousRelease)
	proxies := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.11:5060"), netip.MustParseAddrPort("127.0.0.12:5060")}
	var pns []*localring.PN
	for _, at := range proxies {
		pn := &localring.PN{Binary: released, Flags: []string{"--address", at.Addr().String()}}
		pn.Dir, pns = filepath.Join(e2e.Dir(t), "pn"), append(pns, pn)
		t.Cleanup(func() { localring.Kill(pn) })
	}
	check(t, pns[0].Found(clusterDomain))
	check(t, pns[1].Join(hangContext(t), pns[0]))
	var users []string
	for number := 1000; len(users) < 4; number++ {
		u, err := pns[0].SetPassword(hangContext(t), fmt.Sprint(number), e2e.Password)
		if check(t, err); u.SIP == proxies[len(users)%2] {
			users = append(users, fmt.Sprint(number))
		}
	}
	check(t, pns[1].Stop())
	pns[1].Binary = build(t, workingTree)
	check(t, pns[1].Run())
	var all []*speaker
	for i, user := range users {
		all = append(all, newSpeaker(t, user, proxies[i/2], 400+200*i, i >= 2))
	}
	for _, old := range all[:2] {
		for _, relayed := range all[2:] {
			old.talksTo(t, relayed, pns[1])
			relayed.talksTo(t, old, pns[1])
		}
	}
}

type speaker struct {
	*phone.Phone
	aor   string
	hz    int
	talks chan *phone.Talk
	ended chan phone.Result
}

func newSpeaker(t *testing.T, user string, proxy netip.AddrPort, hz int, nat bool) *speaker {
	s := &speaker{aor: "sip:" + user + "@" + clusterDomain, hz: hz, talks: make(chan *phone.Talk, 1), ended: make(chan phone.Result, 1)}
	var err error
	s.Phone, err = phone.New(phone.Config{
		AOR: s.aor, Password: e2e.Password, Domain: clusterDomain, Proxy: proxy, LocalIP: localhost, ToneHz: hz, Ordinary: nat,
		OnTalk: func(k *phone.Talk) { s.talks <- k }, OnCall: func(r phone.Result) { s.ended <- r },
	})
	check(t, err)
	t.Cleanup(s.Close)
	eventually.NoError(t, soak.HangTimeout, func() error { return s.Register(t.Context()) })
	return s
}

// talksTo wants both tones through a PN's relay, also after each party has held the call.
func (s *speaker) talksTo(t *testing.T, callee *speaker, relay *localring.PN) {
	t.Logf("%s calls %s", s.aor, callee.aor)
	go func() {
		r, _ := s.Call(t.Context(), callee.aor, phone.CallOptions{OnTalk: func(k *phone.Talk) { s.talks <- k }}) // the Result has the error
		s.ended <- r
	}()
	eventually.True(t, soak.HangTimeout, "the call is answered", func() bool { return len(s.talks)+len(callee.talks) == 2 })
	talks := []*phone.Talk{<-s.talks, <-callee.talks}
	for _, holder := range talks {
		check(t, errors.Join(holder.Hold(hangContext(t)), holder.Resume(hangContext(t))))
		for _, k := range talks {
			before := k.RTPReceived()
			eventually.True(t, soak.HangTimeout, "audio comes", func() bool { return k.RTPReceived() > before+20 })
		}
	}
	talks[1].HangUp()
	eventually.True(t, soak.HangTimeout, "the call ends", func() bool { return len(s.ended)+len(callee.ended) == 2 })
	a, b := <-s.ended, <-callee.ended
	if math.Abs(a.ToneHz-float64(callee.hz)) > 10 || math.Abs(b.ToneHz-float64(s.hz)) > 10 {
		t.Errorf("the caller has %+v, and the callee %+v", a, b)
	}
	trace, err := output(exec.CommandContext(hangContext(t), relay.Binary, "call", "trace", "--json", "--socket", filepath.Join(relay.Dir, "admin.sock"), a.CallID))
	// Each of the five offers and answers leaves the PN with its address.
	if check(t, err); strings.Count(string(trace), "c=IN IP4 127.0.0.12") < 10 {
		t.Errorf("some SDP has not passed the relay:\n%s", trace)
	}
}
