package gateway_test

import (
	"cmp"
	"crypto/rand"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	imsi      = "001010000000001@" + domain
	newIMSI   = "001010000000009@" + domain
	msisdn    = "4915112345678"
	msisdnSIP = "sip:" + msisdn + "@" + domain
)

// msisdnForms are the ways in which phones dial msisdn.
var msisdnForms = []string{
	msisdnSIP, "tel:" + msisdn, "tel:+" + msisdn, "sip:+" + msisdn + "@" + domain + ";user=phone",
	"tel:" + msisdn + ";phone-context=001.01.eps." + domain,
	"sip:" + msisdn + ";phone-context=geo-local." + domain + "@" + domain + ";user=phone",
}

// open5GS answers as the HSS of Open5GS 2.8.0 does, in a realm of its own, for two SIMs and one number.
type open5GS struct {
	extra      string // a further identity in the profile
	holder     string // of the number, if that is not imsi
	ignoreAUTS bool
	failing    diameter.Command

	mu     sync.Mutex
	owners map[string]string // the first IMPI that each identity came with
	first  map[string]string // the first identity of each IMPI, which is barred
	seq    uint64
}

func (h *open5GS) pair(impu, impi string) bool {
	if h.owners[impu] == "" {
		h.owners[impu], h.first[impi] = impi, cmp.Or(h.first[impi], impu)
	}
	return h.owners[impu] == impi
}

func (h *open5GS) answer(m *diameter.Message) (diameter.Result, diameter.AVPs) {
	h.mu.Lock()
	defer h.mu.Unlock()
	impi, impu := m.Text(diameter.UserName), m.Text(diameter.PublicIdentity)
	switch kind := hss.AssignmentType(m.Uint32(diameter.ServerAssignmentType)); {
	case m.Command == h.failing:
		return diameter.UnableToComply, nil
	case m.Command == diameter.UserAuthorization && (impi == imsi || impi == newIMSI || impi == msisdn+"@"+domain):
		h.pair(impu, impi)
		return diameter.FirstRegistration, nil
	case m.Command == diameter.LocationInfo:
		return diameter.SuccessServerNameNotStored, nil
	case m.Command == diameter.MultimediaAuth && h.owners[impu] != impi:
		return diameter.IdentitiesDontMatch, nil
	case m.Command == diameter.MultimediaAuth:
		return diameter.Success, h.vector(m)
	case h.owners[impu] == "":
		return diameter.UserUnknown, nil
	case impi != "" && h.owners[impu] != impi:
		return diameter.IdentitiesDontMatch, nil
	case kind != hss.Registration && kind != hss.ReRegistration:
		return diameter.Success, nil
	}
	var more string
	for _, uri := range []string{"sip:" + impi, msisdnSIP, "tel:" + msisdn, h.extra} {
		if uri != "" && impi == cmp.Or(h.holder, imsi) && h.pair(uri, impi) && uri != h.first[impi] {
			more += "<PublicIdentity><Identity>" + uri + "</Identity></PublicIdentity>"
		}
	}
	profile := strings.Replace(userData(impi, h.first[impi], more), "<Identity>", "<BarringIndication>1</BarringIndication><Identity>", 1)
	return diameter.Success, diameter.AVPs{diameter.UserData.Text(profile)}
}

func (h *open5GS) vector(mar *diameter.Message) diameter.AVPs {
	keys := aka.New(simKey, simKey)
	if resync := mar.Group(diameter.SIPAuthDataItem).Bytes(diameter.SIPAuthorization); len(resync) > 0 && !h.ignoreAUTS {
		sqn, _ := keys.OpenAUTS([16]byte(resync), [aka.AUTSSize]byte(resync[16:]))
		h.seq = sqn.SEQ()
	}
	h.seq++
	v := keys.Vector([16]byte([]byte(rand.Text())), aka.NewSQN(h.seq, 0), [2]byte{})
	return cx.AuthData{IMPI: mar.Text(diameter.UserName), Vectors: []aka.Vector{v}}.AVPs()
}

func (w *world) startOpen5GS(h *open5GS) {
	h.owners, h.first = map[string]string{}, map[string]string{}
	w.scriptHSSAs(diameter.Identity{Host: "hss", Realm: "localdomain"}, h.answer)
}

// withTrunk routes all numbers to a provider.
func (w *world) withTrunk() {
	w.core.Apply(state.Command{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}})
	w.core.Apply(state.PutTrunk(state.Trunk{Name: "a", Server: "sip:192.0.2.50", Number: "+4930555010"}))
	w.core.Apply(state.PutRoutes(state.Route{Match: "+", Trunk: "a"}))
}

func TestAHandsetOfOpen5GS(t *testing.T) {
	inWorld(t, "it registers without diameter.hss_realm, and has its number in every form", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.withTrunk()
		handset, caller := w.registered(imsi), w.registered(local)
		for _, uri := range append(slices.Clone(msisdnForms), "tel:015112345678;phone-context=001.01.eps."+domain) {
			caller.Call("INVITE", uri)
			handset.Answer(handset.next(), 486)
			handset.Expect(0, "ACK")
			caller.Expect(486, "INVITE")
		}
		for _, uri := range msisdnForms {
			caller.reaches(handset, uri)
		}
		caller.refused("tel:"+msisdn+";phone-context=001.01.eps.other.test", 404)
		sub, _ := w.core.State().Subscription(imsi)
		if got := dialplan.CallerID(w.core.State(), sub, "a"); got != "+"+msisdn {
			w.Errorf("the caller id is %q", got)
		}
	})
	inWorld(t, "an identity without a domain is skipped", func(w *world) {
		w.startOpen5GS(&open5GS{extra: "sip:36013"})
		w.registered(local).reaches(w.registered(imsi), msisdnSIP)
	})
	inWorld(t, "a probe leaves it its number", func(w *world) {
		w.startOpen5GS(&open5GS{})
		for identities, wantUAR := range map[string]bool{msisdnSIP: false, "sip:" + imsi: true, "tel:" + msisdn + " " + imsi: true} {
			steps, err := w.query(w.Context(), w.groups[state.ICSCF], []byte("probe "+identities))
			if err != nil || strings.Contains(string(steps), `"UAR"`) != wantUAR || strings.Contains(string(steps), "false") {
				w.Errorf("%s: got %s, %v", identities, steps, err)
			}
		}
		w.registered(imsi)
		if owner, _ := w.core.State().PrivateIdentity(msisdnSIP); owner != imsi {
			w.Errorf("%s belongs to %q", msisdnSIP, owner)
		}
	})
}

// mediaServer answers, and names the mailbox as its reason phrase.
type mediaServer struct{ transaction.User }

func (mediaServer) Request(r *transaction.Request) {
	u, _ := sipmsg.ParseURI(r.Message.RequestURI())
	target, _ := u.Params.Value("target")
	r.Reply(200, target, nil)
}

func TestAHandsetThatIsOff(t *testing.T) {
	inWorld(t, "callers get 480, and 404 for a stranger", func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.registered(imsi).register(200, "Expires: 0")
		w.core.Sleep(3 * time.Second)
		caller := w.registered(local)
		for _, uri := range msisdnForms {
			caller.refused(uri, 480)
		}
		caller.refused("tel:+4915100000000", 404)
	})
	mailboxAnswers := func(w *world) {
		w.startOpen5GS(&open5GS{})
		w.core.NewEngineAt(w.core.AddGroup(state.Voicemail, "a"), "media").Start(mediaServer{})
		handset, caller := w.registered(imsi), w.registered(local)
		w.core.Apply(state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{
			{Identity: msisdnSIP, Services: state.UserServices{RingSeconds: 20, Owner: w.core.State().OwnerOf(msisdnSIP)}},
		}}})
		handset.register(200, "Expires: 0")
		w.core.Sleep(3 * time.Second)
		call := func(uris ...string) {
			for _, uri := range uris {
				caller.Call("INVITE", uri)
				if got := string(caller.next().Bytes()); !strings.HasPrefix(got, "SIP/2.0 200 sip%3A"+msisdn+"%40") {
					w.Fatalf("%s: got %s", uri, got)
				}
			}
		}
		call(msisdnForms...)
		w.withTrunk()
		w.startOpen5GS(&open5GS{})
		call(msisdnForms...)
		call("sip:015112345678@" + domain)
	}
	inWorld(t, "its mailbox answers, also with a trunk and after a restart of the HSS", mailboxAnswers)
	inWorldOf(t, state.LastingVersion-1, "also during an upgrade, which stores no such user", func(w *world) {
		if mailboxAnswers(w); w.core.State().External(imsi) {
			w.Error("the user is stored")
		}
	})
}

// wantCause checks what user show gives: the last refusal of any role.
func (w *world) wantCause(impi, pattern string) {
	w.Helper()
	var last role.Refusal
	for _, r := range w.roles.Range {
		if got := r.(role.Refuser).Refused(impi); got.At.After(last.At) {
			last = got
		}
	}
	if !regexp.MustCompile(pattern).MatchString(last.Why) {
		w.Errorf("the cause is %q, want %s", last.Why, pattern)
	}
}

func TestWhyAHandsetDoesNotRegister(t *testing.T) {
	inWorld(t, "the HSS lacks the IMSI", func(w *world) {
		w.startOpen5GS(&open5GS{})
		p := w.phone("001010000000002@" + domain)
		p.register(401)
		w.wantCause(p.IMPI, "UAA 5001.*add the subscriber")
	})
	for command, cause := range map[diameter.Command]string{
		diameter.UserAuthorization: "UAA 5012", diameter.MultimediaAuth: "MAA 5012", diameter.ServerAssignment: "SAA 5012",
	} {
		inWorld(t, "the HSS answers "+cause+", and recovers", func(w *world) {
			w.startOpen5GS(&open5GS{failing: command})
			w.phone(imsi).register(504)
			w.wantCause(imsi, cause)
			w.startOpen5GS(&open5GS{})
			w.registered(imsi)
			w.wantCause(imsi, "^$")
		})
	}
	inWorld(t, "its profile is refused", func(w *world) {
		w.startOpen5GS(&open5GS{extra: "&"})
		w.phone(imsi).register(504)
		w.wantCause(imsi, "User-Data.*malformed XML")
	})
	inWorld(t, "its SIM is of another network", func(w *world) {
		p := w.phone("001010000000001@ims.other.test")
		m := p.RegisterRequest()
		m.SetRequestURI("sip:ims.other.test")
		p.Send(m)
		p.Expect(403, "REGISTER")
		w.wantCause(imsi, `registers at "ims.other.test"`)
	})
	for response, cause := range map[string]string{"": "rejects the MAC.*K or OPc.*correct", strings.Repeat("0", 32): "response to the 401 is wrong.*correct K and OPc"} {
		inWorld(t, "its keys differ: "+cause, func(w *world) {
			w.startOpen5GS(&open5GS{})
			p := w.phone(imsi)
			p.authorize(p.attempt())
			p.authorization = regexp.MustCompile(`response="\w*"`).ReplaceAllString(p.authorization, `response="`+response+`"`)
			p.attempt()
			w.wantCause(imsi, cause)
		})
	}
	inWorld(t, "it stops after a resynchronisation, and goes on", func(w *world) {
		w.startOpen5GS(&open5GS{})
		p := w.phone(imsi)
		p.card.SetSQN(1 << 20)
		p.authorize(p.attempt())
		p.authorize(p.attempt())
		w.wantCause(imsi, "rejected the SQN.*flight mode")
		p.register(200)
		w.wantCause(imsi, "^$")
	})
	inWorld(t, "the HSS does not resynchronise", func(w *world) {
		w.startOpen5GS(&open5GS{ignoreAUTS: true})
		p := w.phone(imsi)
		p.card.SetSQN(1 << 20)
		for response := p.attempt(); response.Status() == 401; response = p.attempt() {
			p.authorize(response)
		}
		w.wantCause(imsi, "keeps asking for resynchronisation.*set the SQN")
	})
}
