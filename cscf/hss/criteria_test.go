package hss

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/hss/ifc"
	network "bellwether/cscf/routing/home"
)

const ann, annsURI, annsNumber = "ann@ims.test", "sip:ann@ims.test", "tel:+15550100"

// profiles is a state in which ann has two implicit registration sets.
type profiles struct {
	testing.TB
	st *state.State
}

func newProfiles(t testing.TB) *profiles {
	p := &profiles{t, state.New()}
	p.apply(putAnn(state.Identity{URI: annsURI}, state.Identity{URI: annsNumber, Set: 1}), nil)
	return p
}

func putAnn(ids ...state.Identity) state.Command {
	sub := state.Subscriber{IMPI: ann, Identities: ids, HA1: state.HA1{"MD5": strings.Repeat("a", 32)}}
	return state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}
}

// apply also passes the state through a snapshot.
func (p *profiles) apply(cmd state.Command, err error) {
	p.Helper()
	next, results := p.st.Apply(p.st.Index()+1, []state.Command{cmd})
	var snapshot bytes.Buffer
	if err = errors.Join(err, results[0].Check(), state.EncodeSnapshot(&snapshot, next)); err == nil {
		p.st, err = state.DecodeSnapshot(&snapshot)
	}
	if err != nil {
		p.Fatal(err)
	}
}

func (p *profiles) put(impi string, each ...string) {
	p.Helper()
	p.apply(PutUserData(p.st, []byte("<IMSSubscription><PrivateID>"+impi+"</PrivateID><ServiceProfile>"+
		strings.Join(each, "</ServiceProfile><ServiceProfile>")+"</ServiceProfile></IMSSubscription>")))
}

func (p *profiles) share(name, content string) {
	p.Helper()
	stored := state.Profile{Name: name, Shared: true, XML: "<ServiceProfile>" + content + "</ServiceProfile>"}
	p.apply(state.Command{PutProfile: &state.PutProfile{Profile: stored}}, nil)
}

func (p *profiles) wantServers(identity, want string) {
	p.Helper()
	var got []string
	for _, c := range Criteria(p.st, identity) {
		got = append(got, strings.TrimPrefix(c.Server.Name, "sip:"))
	}
	if strings.Join(got, " ") != want {
		p.Errorf("%s: got servers %v, want %s", identity, got, want)
	}
}

func (p *profiles) wantLocation(identity, impi string, want error) {
	p.Helper()
	NewEmbedded(Config{State: func() *state.State { return p.st }}).LocationInfo(LocationInfo{IMPU: identity}, func(a LocationInfoAnswer, err error) {
		if a.IMPI != impi || a.Server != 0 || !errors.Is(err, want) {
			p.Errorf("%s: got %v, %v; want %s, %v", identity, a, err, impi, want)
		}
	})
}

func identityXML(uri string, kind ifc.IdentityType) string {
	return fmt.Sprintf("<PublicIdentity><Identity>%s</Identity><Extension><IdentityType>%d</IdentityType></Extension></PublicIdentity>", uri, kind)
}

func criterionXML(priority int, host string) string {
	return fmt.Sprintf("<InitialFilterCriteria><Priority>%d</Priority><ApplicationServer><ServerName>sip:%s</ServerName></ApplicationServer></InitialFilterCriteria>", priority, host)
}

const usesSet = "<Extension><SharedIFCSetID>3</SharedIFCSetID></Extension>"

func TestCriteriaFollowTheState(t *testing.T) {
	p := newProfiles(t)
	p.wantLocation(annsURI, "", ErrIdentityNotRegistered)
	p.put(ann, identityXML(annsURI, 0)+criterionXML(5, "own")+usesSet, identityXML(annsNumber, 0))
	if sub, _ := p.st.Subscriber(ann); len(sub.HA1) != 1 || sub.Identities[1].Set != 1 {
		t.Errorf("got %v, want the password and the sets kept", sub)
	}
	p.wantServers(annsURI, "own")
	p.wantLocation(annsURI, ann, nil)
	p.wantLocation(annsNumber, "", ErrIdentityNotRegistered)

	p.share("3", criterionXML(5, "set")+criterionXML(1, "first"))
	p.share(state.AllSubscribers, criterionXML(5, "all")+usesSet)
	p.wantServers(annsURI, "first own set all")
	p.wantServers(annsNumber, "first all set")
	p.wantServers("sip:stranger@ims.test", "")

	p.apply(putAnn(state.Identity{URI: "sip:new@ims.test"}, state.Identity{URI: annsURI, Barred: true}), nil)
	p.wantServers("sip:new@ims.test", "first own set all")
	p.wantLocation(annsURI, "", ErrIdentityNotRegistered)

	userData, _ := UserData(p.st, ann)
	other := &profiles{t, state.New()}
	other.apply(PutUserData(other.st, userData))
	other.wantServers("sip:new@ims.test", "first own set all")
	other.wantLocation(annsURI, "", ErrIdentityNotRegistered)
	other.wantLocation(annsNumber, "", ErrUserUnknown)

	p.apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: ann}}, nil)
	p.apply(putAnn(state.Identity{URI: annsURI}), nil)
	p.wantServers(annsURI, "first all set")
}

func TestPSIs(t *testing.T) {
	p := newProfiles(t)
	p.share(state.AllSubscribers, criterionXML(1, "all"))
	p.put("services", identityXML("sip:![a+8].*!@ims.test", ifc.WildcardedPSI)+criterionXML(1, "wide"),
		identityXML("sip:8![0-9]{2}!@ims.test", ifc.WildcardedPSI)+criterionXML(1, "narrow"),
		identityXML("sip:800@ims.test", ifc.DistinctPSI)+criterionXML(1, "distinct"))
	for user, want := range map[string]string{"800": "distinct", "801": "narrow", "8011": "wide", "ann": "all", "+15550100": "", "700": ""} {
		uri := "sip:" + user + "@ims.test"
		if p.wantServers(uri, want); IsPSI(p.st, uri) != (user[0] == '8') {
			t.Errorf("%s: got IsPSI %v", uri, IsPSI(p.st, uri))
		}
	}
	p.wantLocation("sip:801@ims.test", "services", nil)
	for dialled, want := range map[string]string{"tel:800": "sip:800@ims.test", "tel:8-01;phone-context=ims.test": "sip:801@ims.test", "tel:700": "tel:700"} {
		if got := (network.Network{Domain: "ims.test"}).Target(p.st, dialled); got != want {
			t.Errorf("%s: got target %s, want %s", dialled, got, want)
		}
	}
	if userData, _ := UserData(p.st, "services"); bytes.Count(userData, []byte("<ServerName>")) != 3 {
		t.Errorf("got %s, want three criteria", userData)
	}
}

func TestPlainUserDataCostsNoProfileAndNoAllocation(t *testing.T) {
	p := newProfiles(t)
	p.put(ann, "<PublicIdentity><Identity>"+annsURI+"</Identity></PublicIdentity>")
	if n := testing.AllocsPerRun(100, func() { Criteria(p.st, annsURI); IsPSI(p.st, annsURI) }); n != 0 || p.st.HasProfiles() {
		t.Errorf("got %v allocations, profiles %v", n, p.st.HasProfiles())
	}
}

func TestCacheIsBounded(t *testing.T) {
	c := cache{limit: 10 << 10}
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for i := range 50 {
				if got := c.get(&state.Profile{XML: criterionXML(i, "as")}).Profiles[0].Criteria[0].Priority; got != i {
					t.Errorf("got priority %d, want %d", got, i)
				}
			}
		})
	}
	if wg.Wait(); c.size > c.limit || len(c.entries) > 10 {
		t.Errorf("got %d entries of %d bytes", len(c.entries), c.size)
	}
}

func BenchmarkCriteria(b *testing.B) {
	p := newProfiles(b)
	lookup := func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			Criteria(p.st, annsURI)
		}
	}
	b.Run("none in the cluster", lookup)
	p.share("3", strings.Repeat(criterionXML(1, "set"), 10))
	b.Run("none for the user", lookup)
	p.put(ann, identityXML(annsURI, 0)+strings.Repeat(criterionXML(5, "own"), 10)+usesSet)
	b.Run("ten own and ten shared", lookup)
}
