package gateway_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

const (
	service     = "service@" + domain // the private identity of PSIs
	rooms, room = "sip:room-!.*!@" + domain, "sip:room-1@" + domain
)

// psiData returns the User-Data of a distinct or wildcarded PSI at an application server.
func psiData(psi, server string) string {
	extension := "<IdentityType>1</IdentityType>"
	if strings.Contains(psi, "!") {
		extension = "<IdentityType>2</IdentityType><WildcardedPSI>" + psi + "</WildcardedPSI>"
	}
	return strings.Replace(userData(service, psi, "<InitialFilterCriteria><Priority>1</Priority><ApplicationServer><ServerName>"+
		server+"</ServerName></ApplicationServer></InitialFilterCriteria>"), "</Identity>", "</Identity><Extension>"+extension+"</Extension>", 1)
}

// Bad input (User-Data with an identity that a local wildcarded PSI covers): The profile is refused.
func TestAnAliasCannotTakeALocalPSI(t *testing.T) {
	for _, c := range []struct{ psi, alias string }{
		{rooms, room},
		{"tel:+49800!.*!", "sip:+498001@" + domain},
		{"sip:+49800!.*!@" + domain, "tel:+498001"},
	} {
		inWorld(t, c.alias+" is refused", func(w *world) {
			w.core.UserData(psiData(c.psi, "sip:as"))
			b := w.registered(bob)
			w.home.Subscriber(alice, "sip:"+alice, c.alias)
			w.phone(alice).register(504)
			node := w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.UserUnknown, nil })
			profile := userData(bob, b.AOR, "<PublicIdentity><Identity>"+c.alias+"</Identity></PublicIdentity>")
			w.wantResult(node, pushRoute.PPR(bob, []byte(profile)), diameter.NotSupportedUserData)
		})
	}
}

var otherRoute = cx.Route{From: diameter.Identity{Host: "other", Realm: domain}, To: hssIdentity}

// otherCore connects a second core to the HSS. The channel has the RTRs and PPRs for that core.
func (w *world) otherCore() (*diameter.Node, chan *diameter.Message) {
	pushed := make(chan *diameter.Message, 16)
	node := diameter.NewNode(diameter.Config{
		Identity: otherRoute.From, Application: cx.Application, Dial: w.network.Dialer("10.0.2.1"),
		Peers: []diameter.Peer{{Host: "hss", Connect: []string{hssAddress}, Commands: []diameter.Command{diameter.RegistrationTermination, diameter.PushProfile}}},
		Handle: func(_ context.Context, _ string, m *diameter.Message) *diameter.Message {
			pushed <- m
			return cx.Answer(otherRoute.From, m, diameter.Success)
		},
	})
	w.Cleanup(node.Connect(w.Context()))
	return node, pushed
}

// TS 29.228 (§6.1.2, §6.1.4): The HSS answers LIR and SAR for distinct and wildcarded PSIs, and
// pushes their changes. A PSI cannot register.
func TestTheHSSServesPSIs(t *testing.T) {
	lir := func() *diameter.Message { return otherRoute.LIR(hss.LocationInfo{IMPU: room}) }
	sar := func(kind hss.AssignmentType) *diameter.Message {
		return otherRoute.SAR(hss.ServerAssignment{IMPU: room, Type: kind}, "sip:other")
	}
	for psi, wildcard := range map[string]string{room: "", rooms: rooms} {
		inWorld(t, psi+" is assigned, changed and removed", func(w *world) {
			w.home.UserData(psiData(psi, "sip:first"))
			other, pushed := w.otherCore()
			wantPush := func(command diameter.Command, text string) {
				if w.core.Sleep(time.Minute); len(pushed) != 1 {
					w.Fatalf("got %d requests, want 1", len(pushed))
				}
				if m := <-pushed; m.Command != command || !strings.Contains(m.Text(diameter.UserData), text) {
					w.Fatalf("got %v", m)
				}
			}
			w.wantResult(other, otherRoute.UAR(hss.UserAuthorization{IMPI: service, IMPU: room}), diameter.UserUnknown)
			w.wantResult(other, sar(hss.Registration), diameter.ErrorInAssignmentType)
			w.wantResult(other, sar(hss.UnregisteredUser), diameter.Success)
			w.wantResult(other, otherRoute.SAR(hss.ServerAssignment{IMPI: service, Type: hss.TimeoutDeregistration}, "sip:other"), diameter.Success)
			w.wantResult(other, lir(), diameter.UnregisteredService)
			if a := w.wantResult(other, sar(hss.UnregisteredUser), diameter.Success); a.Text(diameter.UserName) != service || !strings.Contains(a.Text(diameter.UserData), "sip:first") {
				w.Errorf("got %v", a)
			}
			if a := w.wantResult(other, lir(), diameter.Success); a.Text(diameter.ServerName) != "sip:other" || a.Text(diameter.WildcardedPublicIdentity) != wildcard {
				w.Errorf("got %v", a)
			}
			w.home.UserData(psiData(psi, "sip:second"))
			wantPush(diameter.PushProfile, "sip:second")
			w.home.Apply(state.Command{PutProfile: &state.PutProfile{Profile: state.Profile{Name: service}}})
			wantPush(diameter.RegistrationTermination, "")
			w.wantResult(other, lir(), diameter.UserUnknown)
		})
	}
	inWorld(t, "our S-CSCF gives back a PSI, which it does not serve", func(w *world) {
		w.home.UserData(psiData(rooms, "sip:as"))
		w.registered(local).refused(room, 480)
		w.wantServer(service, "")
	})
}
