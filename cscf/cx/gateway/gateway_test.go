package gateway_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
)

// TS 29.228 (§6.1, §6.3): Users of an outside HSS register with a password or a SIM, are reached,
// and de-register.
func TestUsersOfAnOutsideHSS(t *testing.T) {
	for _, user := range []string{alice, sim} {
		inWorld(t, user+" registers, is reached and de-registers", func(w *world) {
			p, other := w.registered(user), w.registered(local)
			w.wantServer(user, "sip:core")
			p.reaches(other, other.AOR)
			other.reaches(p, p.AOR)
			p.register(200, "Expires: 0")
			w.core.Sleep(2 * time.Second)
			w.wantServer(user, "")
			other.refused(p.AOR, 480)
			other.refused("sip:nobody@"+domain, 604)
		})
		inWorld(t, user+" cannot replay credentials, with or without the HSS", func(w *world) {
			p := w.registered(user)
			for i := range 6 {
				if got := p.attempt().Status(); got == 200 {
					w.Fatalf("replay %d is accepted", i)
				}
				w.stopHSS()
				p.Reconnect("192.0.2.99:5060") // the registered flow needs no credentials now
				w.core.Sleep(20 * time.Second)
			}
		})
	}
	inWorld(t, "a SIM that is ahead is resynchronised", func(w *world) {
		p := w.phone(sim)
		p.card.SetSQN(aka.NewSQN(1<<42, 0))
		p.register(200)
	})
	inWorld(t, "an expired registration ends at the HSS", func(w *world) {
		w.phone(alice).register(200, "Expires: 100")
		w.core.Sleep(105 * time.Second)
		w.wantServer(alice, "")
	})
	inWorld(t, "a registration right after a de-registration stays", func(w *world) {
		p := w.registered(alice)
		p.register(200, "Expires: 0")
		p.register(200)
		w.core.Sleep(5 * time.Minute)
		w.wantServer(alice, "sip:core")
	})
	inWorld(t, "refreshes and unauthenticated requests change neither cluster's state", func(w *world) {
		p, guesser := w.registered(alice), w.phone(bob)
		before := w.home.State().Index() + w.core.State().Index()
		p.register(200)
		guesser.password = "guess"
		guesser.register(401)
		guesser.refused(p.AOR, 407)
		w.phone("nobody@" + domain).register(401)
		if w.home.State().Index()+w.core.State().Index() != before {
			w.Error("a state has changed")
		}
	})
	inWorld(t, "a new password counts at the next refresh", func(w *world) {
		p := w.registered(alice)
		sub, _ := w.home.State().Subscriber(alice)
		sub.HA1 = state.HA1{"MD5": digest.HA1(digest.MD5, alice, domain, "new")}
		w.home.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
		p.register(401)
		p.password, p.authorization = "new", ""
		p.register(200)
	})
	inWorld(t, "a request for an unregistered user reaches the application server", func(w *world) {
		w.home.UserData(userData(bob, "sip:"+bob, "<InitialFilterCriteria><Priority>1</Priority>"+
			"<ApplicationServer><ServerName>sip:192.0.2.1:5060</ServerName></ApplicationServer></InitialFilterCriteria>"))
		w.core.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "192.0.2.1/32"}})
		server := w.phone("server")
		w.registered(local).Call("MESSAGE", "sip:"+bob)
		if m := server.next(); m.RequestURI() != "sip:"+bob {
			w.Fatalf("got %s", m.Bytes())
		}
		w.wantServer(bob, "sip:core")
		w.core.Sleep(5 * time.Minute)
		w.wantServer(bob, "")
	})
	inWorld(t, "the trace shows Cx without secrets, and none for a local subscriber", func(w *world) {
		find := func(q trace.Query) (text string) {
			q.Limit, q.Bytes = 100, 1<<20
			found, _ := w.trace.Find(q)
			for _, m := range found {
				text += fmt.Sprintf("%s\n", m.Raw)
			}
			return text
		}
		callID := w.registered(alice).RegisterRequest().CallID()
		byCall, byUser := find(trace.Query{CallID: callID}), find(trace.Query{Users: []string{"sip:" + alice}})
		if !strings.Contains(byCall, "UAA 2001 FIRST_REGISTRATION") || !strings.Contains(byCall, "Digest-HA1: (hidden)") || !strings.Contains(byUser, "SAA 2001") {
			w.Errorf("got %s and %s", byCall, byUser)
		}
		if got := find(trace.Query{Users: []string{w.registered(local).AOR}}); got != "" {
			w.Errorf("got %s", got)
		}
	})
}

// Bad input (an outside HSS that is down, silent or failing): New users get 504. Registered users
// refresh and reach each other.
func TestAnOutageOfTheHSS(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"the HSS is down":   func(w *world) { w.stopHSS() },
		"the HSS is silent": func(w *world) { w.listener.Frozen.Store(true) },
		"the HSS answers with errors": func(w *world) {
			w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.UnableToComply, nil })
		},
	} {
		inWorld(t, name, func(w *world) {
			a, s := w.registered(alice), w.registered(sim)
			fault(w)
			w.phone(bob).register(504)
			a.refused("sip:"+bob, 504)
			w.registered(local)
			for range 3 {
				w.core.Sleep(5 * time.Minute)
				a.register(200)
				s.register(200)
				a.reaches(s, s.AOR)
			}
			a.register(200, "Expires: 0")
			w.core.Sleep(5 * time.Minute)
			w.stopHSS()
			w.startHSS()
			w.core.Sleep(3 * time.Minute)
			w.wantServer(alice, "")
			s.register(200)
		})
	}
}

// TS 29.228 (§6.1.3, §6.2.2): A PPR changes a profile. An RTR de-registers the user, also during a
// takeover.
func TestChangesAtTheHSS(t *testing.T) {
	remove := state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: bob}}
	inWorld(t, "a change of numbers arrives by PPR", func(w *world) {
		a, b := w.registered(alice), w.registered(bob)
		w.home.Subscriber(bob, b.AOR, "tel:+4930999")
		w.core.Sleep(time.Second)
		a.refused("tel:+4930123", 404)
		w.stopHSS()
		b.register(200)
		a.reaches(b, "tel:+4930999")
	})
	inWorld(t, "a removal arrives by RTR, after a restart of the HSS", func(w *world) {
		a, b := w.registered(alice), w.registered(bob)
		w.stopHSS()
		w.home.Apply(remove)
		w.startHSS()
		w.core.Sleep(3 * time.Second)
		w.wantServer(bob, "")
		a.refused(b.AOR, 604)
	})
	inWorld(t, "the phone learns of an RTR", func(w *world) {
		b := w.registered(bob)
		b.Call("SUBSCRIBE", b.AOR, "Event: reg", "Expires: 600", "Contact: "+b.Contact)
		for range 2 { // the 200 and the first NOTIFY
			if m := b.next(); m.IsRequest() {
				b.Answer(m, 200)
			}
		}
		w.home.Apply(remove)
		if got := string(b.next().Bytes()); !strings.Contains(got, `event="rejected"`) {
			w.Errorf("got %s", got)
		}
	})
	inWorld(t, "an RTR waits for the takeover of the S-CSCF", func(w *world) {
		w.registered(bob)
		w.roles.Delete(w.groups[state.SCSCF])
		w.home.Apply(remove)
		w.core.Sleep(2 * time.Second)
		w.wantServer(bob, "sip:core")
		w.startCore(w.network.Dialer("10.0.1.2"), state.SCSCF)
		w.core.Sleep(time.Second)
		w.wantServer(bob, "")
		if r, _ := w.roles.Load(w.groups[state.SCSCF]); r.(role.Role).Stats().Users != 0 {
			w.Error("the new S-CSCF still has the user")
		}
	})
	inWorld(t, "a request waits for the takeover of the connection", func(w *world) {
		h := w.startCore(w.network.Dialer("10.0.1.3"), state.SCSCF)
		w.roles.Delete(w.groups[state.ICSCF])
		done := make(chan error, 1)
		h.MultimediaAuth(hss.MultimediaAuth{IMPU: "sip:" + alice}, func(_ hss.MultimediaAuthAnswer, err error) { done <- err })
		w.core.Sleep(time.Second)
		w.startCore(w.network.Dialer("10.0.1.2"), state.ICSCF)
		if err := <-done; err != nil {
			w.Fatal(err)
		}
		w.registered(bob)
	})
}

// Bad input (malformed User-Data from an HSS, or a local subscriber's identity in it): A REGISTER
// gets 504, and a PPR is refused.
func TestAnswersOfOtherHSSs(t *testing.T) {
	// script answers as an HSS in which alice has every identity, each in a set of its own.
	script := func(uaa diameter.Result, profile func(impu string) string) func(*diameter.Message) (diameter.Result, diameter.AVPs) {
		return func(m *diameter.Message) (diameter.Result, diameter.AVPs) {
			switch m.Command {
			case diameter.UserAuthorization:
				return uaa, nil
			case diameter.MultimediaAuth:
				return diameter.Success, cx.AuthData{IMPI: alice, Realm: domain, HA1: digest.HA1(digest.MD5, alice, domain, alice)}.AVPs()
			}
			return diameter.Success, diameter.AVPs{diameter.UserData.Text(profile(m.Text(diameter.PublicIdentity)))}
		}
	}
	plain := func(impu string) string { return userData(alice, impu, "") }
	for _, c := range []struct {
		name    string
		uaa     diameter.Result
		profile string
		want    int
	}{
		{"a user who may not roam is refused", diameter.RoamingNotAllowed, plain("sip:" + alice), 403},
		{"a wrong realm is no fault of the user", diameter.RealmNotServed, "", 504},
		{"nor is malformed User-Data", diameter.Success, "<IMSSubscription>", 504},
		{"nor is the profile of another identity", diameter.Success, plain("sip:" + bob), 504},
		{"a profile cannot take a local identity", diameter.Success, userData(alice, "sip:"+alice, "<PublicIdentity><Identity>sip:"+local+"</Identity></PublicIdentity>"), 504},
	} {
		inWorld(t, c.name, func(w *world) {
			w.scriptHSS(script(c.uaa, func(string) string { return c.profile }))
			w.phone(alice).register(c.want)
			w.wantServer(alice, "")
		})
	}
	inWorld(t, "two implicit registration sets stay apart", func(w *world) {
		w.scriptHSS(script(diameter.Success, plain))
		home, work, caller := w.registered(alice), w.phone(alice), w.registered(local)
		work.AOR = "sip:work@" + domain
		work.register(200)
		home.register(200)
		caller.reaches(home, home.AOR)
		work.Silent()
		caller.reaches(work, work.AOR)
	})
	inWorld(t, "wrong pushes are refused and change nothing", func(w *world) {
		a, l := w.registered(alice), w.registered(local)
		node, route := w.scriptHSS(script(diameter.Success, plain)), cx.Route{From: hssIdentity, To: diameter.Identity{Realm: domain}}
		w.wantResult(node, route.RTR(local, nil, cx.PermanentTermination), diameter.UserUnknown)
		w.wantResult(node, route.PPR(local, []byte(plain("sip:x@y"))), diameter.UserUnknown)
		w.wantResult(node, route.PPR(alice, []byte("<wrong")), diameter.NotSupportedUserData)
		w.wantResult(node, route.MAR(hss.MultimediaAuth{IMPU: l.AOR}, "sip:x", cx.SchemeDigest, 1), diameter.CommandUnsupported)
		a.reaches(l, l.AOR)
	})
}

func (w *world) wantResult(from *diameter.Node, m *diameter.Message, want diameter.Result) *diameter.Message {
	w.Helper()
	a, err := from.Request(w.Context(), []string{"core", "hss"}, m)
	if err != nil || a.Result() != want {
		w.Fatalf("%v: got %v, %v; want %v", m, a, err, want)
	}
	return a
}

// TS 29.228 (§6.1.2): The HSS moves a user to another S-CSCF only by a registration.
func TestTheHSSWithASecondCore(t *testing.T) {
	inWorld(t, "the user moves only by a registration", func(w *world) {
		route := otherRoute
		other, _ := w.otherCore()
		impu := w.registered(alice).AOR
		sar := func(kind hss.AssignmentType) *diameter.Message {
			return route.SAR(hss.ServerAssignment{IMPI: alice, Type: kind}, "sip:other")
		}
		w.wantResult(other, route.UAR(hss.UserAuthorization{IMPU: impu}), diameter.SubsequentRegistration)
		w.wantResult(other, route.UAR(hss.UserAuthorization{IMPI: bob, IMPU: impu}), diameter.IdentitiesDontMatch)
		w.wantResult(other, route.MAR(hss.MultimediaAuth{IMPU: impu}, "sip:other", cx.SchemeAKA, 1), diameter.AuthSchemeNotSupported)
		w.wantResult(other, sar(hss.UserDeregistration), diameter.IdentityAlreadyRegistered)
		w.wantResult(other, sar(hss.NoAssignment), diameter.UnableToComply)
		w.wantResult(other, sar(99), diameter.ErrorInAssignmentType)
		w.wantServer(alice, "sip:core")
		w.wantResult(other, sar(hss.Registration), diameter.Success)
		w.core.Sleep(5 * time.Minute)
		w.wantServer(alice, "sip:other")
		w.registered(local).refused(impu, 480)
	})
}
