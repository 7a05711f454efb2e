package smoke

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const domain = "ims.test"

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func hangContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	t.Cleanup(cancel)
	return ctx
}

func aor(user string) string { return "sip:" + user + "@" + domain }

// register opens a built-in phone that answers with a tone.
func register(t *testing.T, user string, local netip.Addr, proxy netip.AddrPort) *phone.Phone {
	t.Helper()
	p, err := phone.New(phone.Config{AOR: aor(user), Password: e2e.Password, Domain: domain, Proxy: proxy, LocalIP: local, ToneHz: 440})
	must(t, err)
	t.Cleanup(p.Close)
	// Another node than the one that stored the subscriber learns of it a moment later.
	eventually.NoError(t, soak.HangTimeout, func() error { return p.Register(hangContext(t)) })
	return p
}

// call returns when the callee has answered. end waits for a further second of audio, and hangs up.
func call(t *testing.T, from *phone.Phone, user string) (end func()) {
	t.Helper()
	talks, results := make(chan *phone.Talk, 1), make(chan phone.Result, 1)
	go func() {
		r, err := from.Call(t.Context(), aor(user), phone.CallOptions{OnTalk: func(talk *phone.Talk) { talks <- talk }})
		r.Err = err
		results <- r
	}()
	var talk *phone.Talk
	select {
	case talk = <-talks:
	case r := <-results:
		t.Fatalf("the call was not answered: %+v", r)
	}
	return func() {
		t.Helper()
		want := talk.RTPReceived() + 50
		eventually.NoError(t, soak.HangTimeout, func() error {
			if talk.RTPReceived() < want {
				return errors.New("the call has no audio")
			}
			return nil
		})
		talk.HangUp()
		if r := <-results; r.Err != nil || !r.ToneHeard {
			t.Fatalf("got %+v, want the callee's tone, and 200 to the BYE", r)
		}
	}
}
