package scscf_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// registerSIM answers one challenge, which the SIM must accept without resynchronisation.
func (b *bench) registerSIM(impi, aor string, sim *aka.SIM, headers ...string) *sipmsg.Message {
	b.t.Helper()
	nonce, _ := b.akaChallenge(b.ask(b.i, b.registerRequest(impi, aor))).Value("nonce")
	random, autn, _ := digest.OpenAKANonce(nonce)
	r, _, err := sim.Challenge(random, autn)
	if err != nil {
		b.t.Fatal(err)
	}
	return b.ask(b.i, b.registerRequest(impi, aor, append(headers, "Authorization: "+answer(impi, nonce, string(r.RES), 1))...))
}

func TestASIMRefreshesWithoutResynchronisation(t *testing.T) {
	const aor, contact = "sip:dave@ims.test", "Contact: <sip:a@192.0.2.1>;expires=600000"
	run(t, "a card that checks Δ", func(t *testing.T, b *bench) {
		sim := b.sim("dave", true)
		for range 2 {
			resp := b.registerSIM("dave", aor, sim, contact)
			if got := contacts(resp); len(got) != 1 || !strings.Contains(got[0], "expires=172800") {
				t.Fatalf("got\n%s\nwant a contact for two days", resp.Bytes())
			}
			sim.Delta = 1 << 28
			time.Sleep(172800*time.Second - 10*time.Minute) // TS 24.229 §5.1.1.4.1
		}
	})
	run(t, "the same subscriber's password is not limited", func(t *testing.T, b *bench) {
		b.sim("dave", true)
		b.challenged(b.ask(b.i, b.registerRequest("dave", aor, "User-Agent: baresip")))
		if got := contacts(b.register("dave", aor, contact)); len(got) != 1 || !strings.Contains(got[0], "expires=600000") {
			t.Errorf("got the contacts %q, want one for 600000 s", got)
		}
	})
}

func TestAnIdentityThatTheSubscriberLacksIsTheCause(t *testing.T) {
	run(t, "a USIM registers as sip:IMSI@domain", func(t *testing.T, b *bench) {
		b.putExtension(hashesOf(extensionIMPI, digest.MD5), nil)
		first := `Authorization: Digest username="` + extensionIMPI + `", realm="ims.test", nonce="", uri="sip:ims.test", response=""`
		if got := b.ask(b.i, b.registerRequest("", "sip:001010123456789@ims.test", first)).Status(); got != 401 {
			t.Errorf("got %d, want 401", got)
		}
		const want = `"sip:001010123456789@ims.test", which is not an identity of the subscriber`
		if got := b.r.Refused(extensionIMPI).Why; !strings.Contains(got, want) {
			t.Errorf("got the cause %q, want %s", got, want)
		}
	})
}
