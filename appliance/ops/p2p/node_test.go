package p2p

import (
	"errors"
	"log/slog"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/ha/chord/overlay"
)

func TestTokens(t *testing.T) {
	ring, err := NewRing("Example.ORG.", []string{"pbx.example.org"})
	must(t, err)
	token := ring.Token("192.0.2.1:7500")
	for _, typed := range []string{token, "\"" + token + "\"\r\n", token[:40] + "\n  " + token[40:]} {
		if got, bootstrap, err := ParseToken(typed); err != nil || !reflect.DeepEqual(got, ring) || got.Domain != domain || bootstrap != "192.0.2.1:7500" {
			t.Errorf("%q: got %v, %q, %v", typed, got.Domain, bootstrap, err)
		}
	}
	for n := range len(token) {
		if _, _, err := ParseToken(token[:n]); err == nil {
			t.Errorf("the first %d characters are taken for a token", n)
		}
	}
	for _, wrong := range []string{"", "a b", "user@example.org", "example.org:5060", "example.org;lr"} {
		if _, err := NewRing(wrong, nil); err == nil {
			t.Errorf("%q is taken for a domain", wrong)
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(Ring{Domain: domain, Secret: make([]byte, secretSize)}.Token("192.0.2.1:7500"))
	f.Add(invitation{Domain: domain, Secret: make([]byte, 64)}.text(tokenPrefix))
	f.Fuzz(func(t *testing.T, token string) {
		if ring, _, err := ParseToken(token); err == nil && (len(ring.Secret) != secretSize && ring.admission == nil || ring.Domain == "") {
			t.Errorf("got %+v", ring)
		}
	})
}

func TestAnotherRingsTokenLeavesNothingBehind(t *testing.T) {
	simulate(t, func(t *testing.T) {
		founder := newRing(t, 1)[0]
		other, err := NewRing(domain, nil)
		must(t, err)
		n := Node{Dir: newDir(t), Machine: machineOf(t), Log: slog.New(slog.DiscardHandler)}
		err = n.Create(t.Context(), newSettings(other, string(founder.Peer())))
		if left, _ := os.ReadDir(n.Dir); !errors.Is(err, overlay.ErrNoRing) || !strings.Contains(err.Error(), "does not belong to this ring") || len(left) > 0 {
			t.Errorf("got %v, and %v is left", err, left)
		}
		n.Dir = founder.Dir
		for want, err := range map[string]error{"has a PN already": n.Create(t.Context(), founder.Settings), "is already running": n.Run(t.Context())} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		_, err = founder.Client.Ring(t.Context())
		must(t, err)
	})
}

func TestTheLastPNKeepsEverythingOverARestart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "1002")
		alice, bob := newPhone(t, "1001", ring[1], true), newPhone(t, "1002", ring[1], true)
		bob.register(200)
		ring[0].change(t, ring[1].to(api.AddHolderOp))
		must(t, ring[1].LeaveRing(t.Context(), string(ring[0].Peer()), false))
		if r, err := ring[1].Client.Ring(t.Context()); err != nil || len(r.PNs) != 1 {
			t.Errorf("after the leave %d PNs are listed, %v", len(r.PNs), err)
		}
		if ring[0].stop(); !errors.Is(Node{Dir: ring[0].Dir}.Run(t.Context()), ErrNoPN) {
			t.Error("the PN that has left is still there")
		}
		if err := ring[1].LeaveRing(t.Context(), string(ring[1].Peer()), false); err == nil || !strings.Contains(err.Error(), "--force") {
			t.Errorf("the last PN leaves: %v", err)
		}
		time.Sleep(time.Minute) // it stores that it has no peer
		ring[1].stop()
		start(t, ring[1].Dir, nil)
		alice.reaches(bob, uriOf(bob))
	})
}
