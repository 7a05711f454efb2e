package phone

import (
	"fmt"
	"testing"

	"github.com/icholy/digest"

	"bellwether/cscf/hss/aka"
	"bellwether/cscf/sipmsg"
)

// expect returns the phone's next request, which must be of a method.
func (p *peer) expect(method string) *sipmsg.Message {
	p.t.Helper()
	m := p.next(0)
	if m.Method() != method {
		p.t.Fatalf("got %q, want %s", m.Bytes(), method)
	}
	return m
}

// refuseWith407 challenges a request.
func (p *peer) refuseWith407(req *sipmsg.Message, nonce string) {
	p.t.Helper()
	res := req.Response(407, "", "proxy")
	res.Add(sipmsg.ProxyAuthenticate, fmt.Sprintf(`Digest realm="%s", nonce="%s", algorithm=MD5, qop="auth"`, domain, nonce))
	p.send(res)
	if req.Method() == "INVITE" {
		p.expect("ACK")
	}
}

// challenge challenges the phone's next request and returns the one that follows,
// which must be a new transaction with the same body and the right credentials.
func (p *peer) challenge(method string) *sipmsg.Message {
	p.t.Helper()
	first := p.expect(method)
	p.refuseWith407(first, "for-"+method)
	second := p.expect(method)
	value, _ := second.Value(sipmsg.ProxyAuthorization)
	got, err := digest.ParseCredentials(value)
	if err != nil {
		p.t.Fatalf("no credentials in %q: %v", second.Bytes(), err)
	}
	want, err := digest.Digest(&digest.Challenge{Realm: domain, Nonce: "for-" + method, Algorithm: "MD5", QOP: []string{"auth"}},
		digest.Options{Method: method, URI: second.RequestURI(), Username: "alice@" + domain, Password: "secret", Count: 1, Cnonce: got.Cnonce})
	if err != nil || got.Response != want.Response {
		p.t.Errorf("%s has wrong credentials %s (%v)", method, value, err)
	}
	var seq [2]int
	var branch [2]string
	for i, m := range []*sipmsg.Message{first, second} {
		cseq, _ := m.Value(sipmsg.CSeq)
		if _, err := fmt.Sscan(cseq, &seq[i]); err != nil {
			p.t.Fatal(err)
		}
		via, _ := m.TopVia()
		branch[i] = via.Branch()
	}
	if seq[1] != seq[0]+1 || branch[0] == branch[1] || string(first.Body()) != string(second.Body()) {
		p.t.Errorf("got %q after %q, want the next CSeq, a new branch and the same body", second.Bytes(), first.Bytes())
	}
	return second
}

func withPassword(c *Config) { c.Password = "secret" }

func TestEachRequestOfACallAnswersA407(t *testing.T) {
	meet(t, withPassword, func(t *testing.T, p *peer) {
		failures := make(chan error, 2)
		go func() {
			_, err := p.phone.Call(t.Context(), "sip:peer@"+domain, CallOptions{Update: true, OnTalk: func(talk *Talk) {
				failures <- talk.Hold(t.Context())
				talk.HangUp()
			}})
			failures <- err
		}()
		accept := func(invite *sipmsg.Message) {
			p.send(p.answer(invite, 200, "far"))
			got, _ := p.expect("ACK").Value(sipmsg.ProxyAuthorization)
			if want, _ := invite.Value(sipmsg.ProxyAuthorization); got != want {
				t.Errorf("the ACK has credentials %q, want %q", got, want)
			}
		}
		invite := p.challenge("INVITE")
		ringing := p.answer(invite, 180, "far")
		ringing.Add(sipmsg.Require, "100rel")
		ringing.Add(sipmsg.RSeq, "1")
		p.send(ringing)
		p.send(p.challenge("PRACK").Response(200, "", ""))
		accept(invite)
		p.send(p.challenge("UPDATE").Response(200, "", ""))
		accept(p.challenge("INVITE"))
		p.send(p.challenge("BYE").Response(200, "", ""))
		for range 2 {
			if err := <-failures; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestASecond407IsFinal(t *testing.T) {
	over := make(chan Result, 1)
	meet(t, func(c *Config) {
		withPassword(c)
		c.OnTalk, c.OnCall = (*Talk).HangUp, func(r Result) { over <- r }
	}, func(t *testing.T, p *peer) {
		p.call()
		p.refuseWith407(p.challenge("BYE"), "another")
		if r := <-over; r.Err == nil || r.Err.Error() != "bye: answered 407 Proxy Authentication Required" {
			t.Errorf("the call ended with %v, want the 407", r.Err)
		}
	})
}

func TestAPhoneWithOnlyASIMRegistersAgainAfterA407(t *testing.T) {
	for _, final := range []int{200, 407} {
		meet(t, func(c *Config) { c.SIM = aka.NewSIM(aka.Key{1}, aka.Key{2}) }, func(t *testing.T, p *peer) {
			status := make(chan int, 1)
			go func() {
				if err := p.phone.Register(t.Context()); err != nil {
					t.Error(err)
				}
				s, err := p.phone.Message(t.Context(), "sip:peer@"+domain, "hello")
				if err != nil {
					t.Error(err)
				}
				status <- s
			}()
			p.send(p.expect("REGISTER").Response(200, "", "registrar"))
			p.refuseWith407(p.expect("MESSAGE"), "nonce")
			p.send(p.expect("REGISTER").Response(200, "", "registrar"))
			p.send(p.expect("MESSAGE").Response(final, "", "far"))
			if got := <-status; got != final {
				t.Errorf("got status %d, want %d", got, final)
			}
		})
	}
}
