package gateway_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// failOverSCSCF leaves the S-CSCF without the secrets in its memory.
func (w *world) failOverSCSCF() { w.startCore(w.network.Dialer("10.0.1.2"), state.SCSCF) }

func (w *world) wantWithoutHSS(want uint64) {
	w.Helper()
	r, _ := w.roles.Load(w.groups[state.SCSCF])
	if got := r.(role.Role).Stats().Counters["register_without_hss"]; got != want {
		w.Errorf("counted %d REGISTERs without the HSS, want %d", got, want)
	}
}

func emptyCredentials(impi string) string {
	return `Digest username="` + impi + `", realm="` + domain + `", uri="sip:` + domain + `", nonce="", response=""`
}

func TestARefreshWithoutTheHSS(t *testing.T) {
	failover := func(p *phone) { p.w.stopHSS(); p.w.failOverSCSCF() }
	for _, c := range []struct {
		name, user string
		outage     func(*phone)
	}{
		{"a password outlasts a failover", alice, failover},
		{"a SIM outlasts a failover", sim, failover},
		{"a phone need not repeat its credentials", alice, func(p *phone) { failover(p); p.authorization = "" }},
		{"a SIM outlasts its vectors", sim, func(p *phone) { p.w.stopHSS() }},
		{"a stranger has used up the vectors", sim, func(p *phone) {
			p.w.stopHSS()
			stranger := p.w.phone(sim)
			for m := stranger.attempt(); m.Status() != 504; m = stranger.attempt() {
				stranger.authorize(m)
				stranger.authorization = wrongResponse.Replace(stranger.authorization)
			}
		}},
		{"a stranger has had the password replaced by vectors", alice, func(p *phone) {
			sub, _ := p.w.home.State().Subscriber(alice)
			sub.AKA = &state.AKA{K: simKey[:], OPc: simKey[:]}
			p.w.home.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
			p.w.phone(alice).attempt("Authorization: " + emptyCredentials(alice) + ", algorithm=AKAv1-MD5")
			p.w.stopHSS()
		}},
	} {
		inWorld(t, c.name, func(w *world) {
			p := w.phone(c.user)
			p.register(200, "Expires: 100")
			c.outage(p)
			for range 10 {
				w.core.Sleep(80 * time.Second)
				p.register(200, "Expires: 100")
			}
			other := w.registered(local)
			other.reaches(p, p.AOR)
			p.reaches(other, other.AOR)
			p.register(200, "Expires: 0")
			other.refused(p.AOR, 480)
			w.wantWithoutHSS(11)
			if p.attempt().Status() == 200 {
				w.Error("the removed contact is registered again")
			}
		})
	}
	inWorld(t, "a refresh is challenged again once the HSS is back", func(w *world) {
		p := w.registered(alice)
		failover(p)
		p.authorization = ""
		p.register(200)
		w.startHSS()
		w.core.Sleep(3 * time.Second)
		if got := p.attempt().Status(); got != 401 {
			w.Errorf("got %d", got)
		}
		p.register(200)
	})
	for _, user := range []string{alice, sim} {
		inWorld(t, user+" moves to a new flow with the secrets in memory", func(w *world) {
			p := w.registered(user)
			w.stopHSS()
			w.core.Sleep(5 * time.Minute)
			p.Reconnect("192.0.2.99:5060")
			p.register(200)
			w.wantWithoutHSS(0)
		})
	}
}

var wrongResponse = strings.NewReplacer(`cnonce="c"`, `cnonce="x"`)

// Bad input (a REGISTER that is more than a refresh, while the HSS is unavailable): It gets 504
// and changes no registration.
func TestOnlyARefreshPassesWithoutTheHSS(t *testing.T) {
	const instance = `;+sip.instance="<urn:uuid:1>"`
	with := func(header string) func(p, _ *phone) *sipmsg.Message {
		return func(p, _ *phone) *sipmsg.Message { return p.attempt(header) }
	}
	copied := func(headers ...string) func(p, _ *phone) *sipmsg.Message {
		return func(p, _ *phone) *sipmsg.Message {
			stranger := p.w.phone(alice)
			stranger.Send(p.RegisterRequest(headers...))
			return stranger.next()
		}
	}
	for name, send := range map[string]func(p, second *phone) *sipmsg.Message{
		"the flow is another":               copied(),
		"a removal comes over another flow": copied("Expires: 0"),
		"the sender claims integrity":       copied("Authorization: " + emptyCredentials(alice) + `, integrity-protected="ip-assoc-yes"`),
		"the Call-ID is another":            func(p, _ *phone) *sipmsg.Message { p.callID = "another"; return p.attempt() },
		"the CSeq is lower":                 with("CSeq: 1 REGISTER"),
		"the private identity is another":   with("Authorization: " + emptyCredentials(bob)),
		"the contact moves":                 with("Contact: <sip:192.0.2.99>" + instance),
		"the contact's parameters change":   func(p, _ *phone) *sipmsg.Message { return p.attempt("Contact: " + p.Contact + ";q=0.1") },
		"a contact is added":                func(p, _ *phone) *sipmsg.Message { return p.attempt("Contact: " + p.Contact + ", <sip:192.0.2.99>") },
		"all contacts are removed":          func(p, _ *phone) *sipmsg.Message { return p.attempt("Contact: *", "Expires: 0") },
		"another phone's contact is removed": func(p, second *phone) *sipmsg.Message {
			return p.attempt("Contact: " + p.Contact + ", " + second.Contact + ";expires=0")
		},
	} {
		inWorld(t, name, func(w *world) {
			p, second := w.phone(alice), w.phone(alice)
			p.Contact += instance
			p.register(200)
			second.callID = p.RegisterRequest().CallID()
			second.register(200)
			w.stopHSS()
			w.failOverSCSCF()
			p.authorization = ""
			if got := send(p, second).Status(); got != 504 {
				w.Fatalf("got %d", got)
			}
			w.wantWithoutHSS(0)
			w.registered(local).Call("MESSAGE", p.AOR)
			p.Answer(p.Expect(0, "MESSAGE"), 200)
			second.Answer(second.Expect(0, "MESSAGE"), 200)
			p.callID = ""
			p.register(200)
		})
	}
	inWorld(t, "an RTR arrives while the refresh waits for the HSS", func(w *world) {
		p := w.registered(alice)
		release := make(chan struct{})
		node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) {
			<-release
			return diameter.UnableToComply, nil
		})
		p.Send(p.RegisterRequest())
		w.wantResult(node, pushRoute.RTR(alice, nil, cx.PermanentTermination), diameter.Success)
		close(release)
		if _, later := p.Expect(504, "REGISTER").Value(sipmsg.RetryAfter); !later {
			w.Error("the 504 has no Retry-After")
		}
		p.register(504)
	})
	inWorld(t, "another core's P-CSCF claims integrity", func(w *world) {
		w.core.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.1/32"}})
		const path = "Path: <sip:term@192.0.2.1;lr>"
		p := w.phone(alice)
		p.Direct = func(m *sipmsg.Message) { w.icscf.Deliver(transaction.Peer{Flow: p.Flow}, m) }
		p.register(200, path)
		w.stopHSS()
		p.register(200, path) // with the secrets in memory
		w.failOverSCSCF()
		p.authorization += `, integrity-protected="ip-assoc-yes"`
		p.register(504, path)
	})
	inWorld(t, "the HSS no longer knows the user", func(w *world) {
		p := w.registered(alice)
		w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.UserUnknown, nil })
		p.register(401)
	})
}

var pushRoute = cx.Route{From: hssIdentity, To: diameter.Identity{Realm: domain}}
