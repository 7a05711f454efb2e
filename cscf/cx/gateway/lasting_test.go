package gateway_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
	"bellwether/cscf/sipmsg"
)

// switchOff registers and de-registers a user.
func (w *world) switchOff(impi string) {
	w.Helper()
	w.registered(impi).register(200, "Expires: 0")
	w.core.Sleep(3 * time.Second)
}

func (w *world) giveMailbox(identity string) {
	w.core.NewEngineAt(w.core.AddGroup(state.Voicemail, "a"), "media").Start(mediaServer{})
	w.core.Apply(state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{
		{Identity: identity, Services: state.UserServices{RingSeconds: 20, Owner: w.core.State().OwnerOf(identity)}},
	}}})
}

// rings places a call that another phone declines, and returns the INVITE that has arrived.
func (p *phone) rings(to *phone, uri string) *sipmsg.Message {
	p.w.Helper()
	sent := p.Call("INVITE", uri)
	invite := to.next()
	to.Answer(invite, 486)
	to.Expect(0, "ACK")
	p.gets(sent, 486)
	return invite
}

// gets waits for the final response to a request. Those of earlier calls are repeated for want of an ACK.
func (p *phone) gets(request *sipmsg.Message, want int) {
	p.w.Helper()
	m := p.next()
	for m.Status() < 200 || m.CallID() != request.CallID() {
		m = p.next()
	}
	if m.Status() != want {
		p.w.Fatalf("got\n%s\nwant %d", m.Bytes(), want)
	}
}

func (w *world) wantIdentities(impi string, want ...string) {
	w.Helper()
	sub, _ := w.core.State().Subscription(impi)
	var got []string
	for _, id := range sub.Identities {
		if !id.Barred {
			got = append(got, id.URI)
		}
	}
	if !slices.Equal(got, want) {
		w.Fatalf("%s has %v, want %v", impi, got, want)
	}
}

func TestAUserOutlastsTheRegistration(t *testing.T) {
	inWorld(t, "as the same holder, whose calls do not leave over the trunk", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.withTrunk()
		w.switchOff(imsi)
		holder, caller := w.core.State().HolderOf(msisdnSIP), w.registered(local)
		w.core.Sleep(10 * time.Minute)
		w.startOpen5GS(&open5GS{})
		before := w.core.State().Index()
		for _, uri := range append(slices.Clone(msisdnForms), "sip:015112345678@"+domain) {
			caller.gets(caller.Call("INVITE", uri), 480)
		}
		if w.core.Sleep(10 * time.Minute); w.core.State().Index() != before {
			w.Error("the calls have changed the state")
		}
		caller.rings(w.registered(imsi), "tel:+"+msisdn)
		if got := w.core.State().HolderOf(msisdnSIP); got != holder || got == 0 {
			w.Errorf("the holder is %d, and was %d", got, holder)
		}
	})
	for name, services := range map[string]state.MMTel{"if unreachable": {ForwardUnreachable: "desk"}, "always": {ForwardAlways: "desk"}} {
		inWorld(t, "and forwards "+name+", before the mailbox", func(w *world) {
			w.startOpen5GS(&open5GS{})
			w.switchOff(imsi)
			w.giveMailbox(msisdnSIP)
			w.core.Subscriber("desk@"+domain, "sip:desk@"+domain)
			services.IMPI = imsi
			w.core.Apply(services.Put())
			desk := w.registered("desk@" + domain)
			w.registered(local).Call("INVITE", "tel:+"+msisdn)
			if m := desk.next(); m.Method() != "INVITE" {
				w.Fatalf("got %s", m.Bytes())
			}
		})
	}
	inWorld(t, "and forwards where the HSS answers that the user is not registered", func(w *world) {
		w.switchOff(bob)
		w.core.Subscriber("desk@"+domain, "sip:desk@"+domain)
		w.core.Apply(state.MMTel{IMPI: bob, ForwardUnreachable: "desk"}.Put())
		desk := w.registered("desk@" + domain)
		w.registered(local).Call("INVITE", "tel:+4930123")
		if m := desk.next(); m.Method() != "INVITE" {
			w.Fatalf("got %s", m.Bytes())
		}
	})
	for name, fault := range map[string]func(*world){"down": func(w *world) { w.stopHSS() }, "silent": func(w *world) { w.listener.Frozen.Store(true) }} {
		inWorld(t, "with a mailbox that answers while the HSS is "+name, func(w *world) {
			w.switchOff(bob)
			w.giveMailbox("sip:" + bob)
			caller := w.registered(local)
			fault(w)
			caller.gets(caller.Call("INVITE", "tel:+4930123"), 200)
			w.phone(bob).register(504)
		})
	}
	inWorld(t, "but the HSS decides whether that user registers and exists", func(w *world) {
		w.switchOff(alice)
		w.scriptHSS(func(m *diameter.Message) (diameter.Result, diameter.AVPs) {
			if m.Command == diameter.UserAuthorization {
				return diameter.RoamingNotAllowed, nil
			}
			return diameter.UserUnknown, nil
		})
		w.phone(alice).register(403)
		w.wantCause(alice, "UAA 5004")
		w.registered(local).refused("sip:"+alice, 604)
		w.wantIdentities(alice, "sip:"+alice)
	})
}

func TestANumberMovesToANewSIM(t *testing.T) {
	inWorld(t, "which registers at once, and ends the old one's registration", func(w *world) {
		w.startOpen5GS(&open5GS{})
		lost, caller := w.registered(imsi), w.registered(local)
		w.giveMailbox(msisdnSIP)
		w.core.Apply(state.MMTel{IMPI: imsi, DoNotDisturb: true}.Put())
		w.startOpen5GS(&open5GS{holder: newIMSI})
		handset := w.registered(newIMSI)
		if w.core.State().UserServices(msisdnSIP).Mailbox() {
			w.Error("the new SIM has the old one's mailbox")
		}
		caller.rings(handset, "tel:+"+msisdn)
		lost.Silent()
		lost.AOR = msisdnSIP
		lost.refused(caller.AOR, 407)
		w.phone(imsi).register(403)
		w.wantIdentities(newIMSI, msisdnSIP, "tel:"+msisdn)
	})
	inWorld(t, "but not from a local subscriber, which the cause says once", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.core.Subscriber("owner@"+domain, "tel:"+msisdn)
		w.phone(imsi).register(504)
		w.wantCause(imsi, "^[^\n]*owner@[^\n]*$")
		w.wantIdentities("owner@"+domain, "tel:"+msisdn)
	})
	inWorld(t, "also if that has tried before the restart of the HSS", func(w *world) {
		h := &open5GS{}
		w.startOpen5GS(h)
		w.switchOff(imsi)
		h.mu.Lock()
		h.holder = newIMSI
		h.mu.Unlock()
		w.phone(newIMSI).register(403)
		w.wantCause(newIMSI, "barred")
		w.wantIdentities(imsi, msisdnSIP, "tel:"+msisdn)
		w.startOpen5GS(&open5GS{holder: newIMSI})
		w.registered(local).rings(w.registered(newIMSI), "tel:+"+msisdn)
	})
}

func TestAnOmissionTakesNoNumber(t *testing.T) {
	inWorld(t, "a profile without the number is refused", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.switchOff(imsi)
		w.startOpen5GS(&open5GS{holder: newIMSI})
		w.phone(imsi).register(403)
		w.wantCause(imsi, "without the user's number.*restart")
		w.wantIdentities(imsi, msisdnSIP, "tel:"+msisdn)
	})
	inWorld(t, "a number keeps its SIP form", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.switchOff(imsi)
		h := &open5GS{}
		w.startOpen5GS(h)
		h.mu.Lock()
		h.pair(msisdnSIP, "another")
		h.mu.Unlock()
		w.registered(imsi)
		w.wantIdentities(imsi, msisdnSIP, "tel:"+msisdn)
	})
}

func TestARefusedSoftphoneLeavesAHandsetItsIdentities(t *testing.T) {
	for name, before := range map[string]func(*world){
		"is new": func(*world) {}, "is off": func(w *world) { w.switchOff(imsi) }, "is registered": func(w *world) { w.registered(imsi) },
	} {
		inWorld(t, "the handset "+name, func(w *world) {
			w.startOpen5GS(&open5GS{})
			before(w)
			h := &open5GS{}
			w.startOpen5GS(h)
			w.phone(msisdn + "@" + domain).register(401)
			h.mu.Lock()
			if len(h.owners) > 0 {
				w.Errorf("the HSS has paired %v", h.owners)
			}
			h.mu.Unlock()
			w.registered(imsi)
			w.wantIdentities(imsi, msisdnSIP, "tel:"+msisdn)
		})
	}
	inWorld(t, "a softphone with such a number and its password registers, if it may", func(w *world) {
		const user = msisdn + "@" + domain
		w.home.Subscriber(user, "sip:"+user)
		w.switchOff(user)
		sub, _ := w.home.State().Subscriber(user)
		sub.Identities[0].Barred = true
		w.home.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
		w.phone(user).register(403)
		w.wantCause(user, "UAA 5003")
	})
}

func TestAPhoneIsShownTheNumberWithItsPlus(t *testing.T) {
	inWorld(t, "and can call it back", func(w *world) {
		w.startOpen5GS(&open5GS{})
		handset, desk := w.registered(imsi), w.registered(local)
		handset.AOR = msisdnSIP
		got := slices.Collect(handset.rings(desk, desk.AOR).Elements(sipmsg.PAssertedIdentity))
		if want := []string{"<sip:+" + msisdn + "@" + domain + ";user=phone>", "<tel:+" + msisdn + ">"}; !slices.Equal(got, want) {
			w.Fatalf("got %v, want %v", got, want)
		}
		for _, uri := range got {
			desk.rings(handset, strings.Trim(uri, "<>"))
		}
	})
}

// TS 24.229 (§5.4.1.2.2): A SIM's authentication replaces its earlier contact, but no emergency one.
func TestASIMMovesToAnotherHandset(t *testing.T) {
	inWorld(t, "only that one rings", func(w *world) {
		w.startOpen5GS(&open5GS{})
		first, emergency, second := w.registered(imsi), w.phone(imsi), w.phone(imsi)
		emergency.Contact, emergency.callID, second.callID = "<sip:192.0.2.77;sos>", "emergency", "second"
		emergency.register(200)
		caller := w.registered(local)
		caller.rings(first, msisdnSIP)
		second.register(200)
		caller.rings(second, msisdnSIP)
		first.Silent()
		r, _ := w.roles.Load(w.groups[state.SCSCF])
		got := r.(role.Registrar).Lookup(msisdnSIP)
		if len(got) != 2 || !slices.ContainsFunc(got, func(b role.Binding) bool { return strings.Contains(b.Contact, ";sos") }) {
			w.Errorf("got %+v, want the contacts of the emergency and the second handset", got)
		}
	})
}

func TestFetchingAUserWhoHasNeverRegistered(t *testing.T) {
	fetch := func(w *world, impu string) string {
		w.Helper()
		refusal, err := role.Ask(w.Context(), role.Sender(w.query).To(w.groups[state.ICSCF]), adminquery.FetchUser, impu)
		if err != nil {
			w.Fatal(err)
		}
		w.core.Sleep(3 * time.Second)
		return refusal
	}
	inWorld(t, "by any identity, which leaves the user unregistered", func(w *world) {
		if fetch(w, "tel:+4930123") != "" || !strings.Contains(fetch(w, "sip:nobody@"+domain), "5001") {
			w.Error("the answers are wrong")
		}
		w.wantIdentities(bob, "sip:"+bob, "tel:+4930123")
		w.wantServer(bob, "")
	})
	inWorld(t, "from Open5GS by the IMSI, after the number has been tried in vain", func(w *world) {
		w.startOpen5GS(&open5GS{})
		if fetch(w, msisdnSIP) == "" || fetch(w, "tel:+"+msisdn) == "" || fetch(w, "sip:"+imsi) != "" {
			w.Error("the answers are wrong")
		}
		w.wantIdentities(imsi, msisdnSIP, "tel:"+msisdn)
		w.registered(local).rings(w.registered(imsi), msisdnSIP)
	})
}
