package ringca

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/ha/chord"
)

var now = time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)

func owner(n int) PN {
	return PN{Peer: chord.Peer(fmt.Sprintf("192.0.2.%d:7500", n)), Domain: "example.org", Derived: bytes.Repeat([]byte{7}, 32)}
}

// machine has a keyring, which each change takes through a restart.
type machine struct {
	*Keyring
	t testing.TB
}

func (m *machine) set(k *Keyring, err error) *machine {
	m.t.Helper()
	if err == nil {
		m.Keyring, err = Decode(k.pn, k.Encode())
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return m
}

func found(t testing.TB) *machine {
	m := (&machine{t: t}).set(New(owner(1), false).Hold(nil, 0, now))
	return m.set(m.Finish())
}

func (m *machine) invite() Token {
	k, token, err := m.Invite(now, time.Hour)
	m.set(k, err)
	return token
}

// grant has a holder admit another machine.
func (m *machine) grant(to *machine, a Application) *machine {
	m.t.Helper()
	k, answer, err := m.Admit(a.Request, now, nil)
	m.set(k, err)
	g, err := a.Open(answer)
	if err != nil {
		m.t.Fatal(err)
	}
	return to.set(to.Accept(a, g))
}

func (m *machine) admit(token Token, n int) *machine {
	m.t.Helper()
	return m.grant(&machine{New(owner(n), false), m.t}, token.Join(owner(n).Peer))
}

func (m *machine) hears(other *machine) {
	for _, log := range other.Logs() {
		m.set(m.Merge(log.CA, log.Statements()))
	}
}

func (m *machine) names(holder *machine) {
	m.set(m.AddHolder(holder.pn.Peer, holder.Key()))
	holder.hears(m)
	request, take := holder.RequestKey()
	answer, err := m.GiveKey(request)
	if err != nil {
		m.t.Fatal(err)
	}
	holder.set(take(holder.Keyring, answer))
}

func (m *machine) chain() (chain []*x509.Certificate) {
	for _, der := range m.Certificate().Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			m.t.Fatal(err)
		}
		chain = append(chain, c)
	}
	return chain
}

// says checks the verdict on another machine's links and flow tokens.
func (m *machine) says(other *machine, want error) {
	m.t.Helper()
	if err := m.Verify(other.pn.Peer, other.chain()); !errors.Is(err, want) {
		m.t.Errorf("%s says of %s: %v, want %v", m.pn.Peer, other.pn.Peer, err, want)
	}
	if signed := m.Signed(other.pn.Peer, []byte("flow"), other.Sign([]byte("flow"))); !m.Derived() && signed != (want == nil) {
		m.t.Errorf("%s takes the flow tokens of %s: %v", m.pn.Peer, other.pn.Peer, signed)
	}
}

func TestAHolderThatIsCutOffCannotReadmitARemovedMachine(t *testing.T) {
	office := found(t)
	token := office.invite()
	branch, shop, stolen := office.admit(token, 2), office.admit(token, 3), office.admit(token, 4)
	office.names(branch)
	before := office.Log().Statements()

	office.set(office.Remove(stolen.pn.Peer))
	again := branch.admit(token, 5)
	branch.set(branch.Revoke(token.ID())) // which keeps what it has admitted
	branch.says(again, nil)

	office.hears(branch)
	branch.hears(office)
	shop.hears(branch)
	for _, m := range []*machine{office, branch, shop} {
		m.set(m.Merge(m.Log().CA, before))
		m.says(stolen, ErrRemoved)
		m.says(again, ErrRemoved)
		m.says(shop, nil)
		if m.Log().Sum != office.Log().Sum || !slices.Equal(m.Gone(), []chord.Peer{stolen.pn.Peer, again.pn.Peer}) || m.Log().Exposed() {
			t.Errorf("%s has other statements, or has forgotten %v", m.pn.Peer, m.Gone())
		}
	}
	replacement := office.admit(office.invite(), 4)
	office.says(replacement, nil)
	office.says(stolen, ErrRemoved)
}

func TestWhomAHolderRefuses(t *testing.T) {
	holder := found(t)
	token, revoked := holder.invite(), holder.invite()
	holder.set(holder.Revoke(revoked.ID()))
	changed := token.Join(owner(2).Peer).Request
	changed = bytes.Replace(changed, []byte("192.0.2.2"), []byte("192.0.2.9"), 1)
	for _, c := range []struct {
		name    string
		request []byte
		after   time.Duration
		want    string
	}{
		{"the token has expired", token.Join(owner(2).Peer).Request, time.Hour, "expired"},
		{"the token is revoked", revoked.Join(owner(2).Peer).Request, 0, "revoked"},
		{"the token is another ring's", found(t).invite().Join(owner(2).Peer).Request, 0, "does not know"},
		{"a PN on the way has changed the address", changed, 0, "does not know"},
		{"the address is a name", token.Join("pbx:7500").Request, 0, "no address"},
		{"the request is cut short", changed[:80], 0, "malformed"},
	} {
		if k, _, err := holder.Admit(c.request, now.Add(c.after), nil); k != holder.Keyring || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
	_, answer, _ := holder.Admit(token.Join(owner(2).Peer).Request, now, nil)
	if _, err := token.Join(owner(2).Peer).Open(answer); err == nil {
		t.Error("the answer to another request is taken")
	}
}

func TestOnlyNamedPNsHaveTheKey(t *testing.T) {
	founder := found(t)
	member := founder.admit(founder.invite(), 2)
	request, _ := member.RequestKey()
	if _, err := founder.GiveKey(request); err == nil {
		t.Error("a member gets the CA's key")
	}
	if _, err := member.Remove(founder.pn.Peer); err == nil || !strings.Contains(err.Error(), "run this at 192.0.2.1:7500") {
		t.Errorf("a member removes a PN: %v", err)
	}
	if _, err := founder.Merge(founder.Log().CA, [][]byte{sign(member.key, "statement", statement{Holders: []holding{{member.Key(), 1}}})}); err == nil {
		t.Error("a member's statement is taken")
	}
	if err := founder.Verify(owner(3).Peer, member.chain()); err == nil {
		t.Error("a member passes under another address")
	}
	founder.names(member)
	member.set(member.RemoveHolder(founder.pn.Peer))
	if founder.hears(member); founder.Holder() || bytes.Count(founder.Encode(), []byte(`"key"`)) != 1 {
		t.Error("a holder that is taken off keeps the key")
	}
	if member.set(member.Remove(founder.pn.Peer)); !member.Log().Exposed() {
		t.Error("it is not noticed that the removed PN has had the key")
	}
}

func TestAStolenHolderIsLockedOutByANewCA(t *testing.T) {
	stolen := found(t)
	token := stolen.invite()
	a, b, late := stolen.admit(token, 2), stolen.admit(token, 3), stolen.admit(token, 4)
	a.hears(stolen)
	b.hears(stolen)
	link := b.chain()
	a.set(a.Hold(nil, 0, now))
	token = a.invite()
	a.grant(b, b.Install(token, true))
	a.says(late, nil)
	late.says(a, nil)

	stolen.set(stolen.Hold(nil, 0, now))
	stolen.set(stolen.Finish())
	if a.hears(stolen); a.Log().Finished || len(a.Logs()) != 2 {
		t.Error("another PN has brought a CA")
	}
	a.set(a.Finish())
	b.hears(a)
	for _, m := range []*machine{a, b} {
		m.says(stolen, ErrStranger)
		m.says(late, ErrStranger)
	}
	if err := a.Verify(b.pn.Peer, link); err != nil {
		t.Errorf("a link from before the new CA is closed: %v", err)
	}
	if _, _, err := a.Admit(late.Install(token, true).Request, now, nil); !errors.Is(err, ErrNewKey) {
		t.Errorf("a key that may have been removed is certified: %v", err)
	}
	a.grant(late, late.Install(token, false))
	a.says(late, nil)
	late.says(stolen, ErrStranger)
}

func TestAFullListStillTakesARemoval(t *testing.T) {
	holder := found(t)
	token := holder.invite()
	member := holder.admit(token, 2)
	k, err := holder.state(statement{Kept: make([]Key, maxAdmitting/len(Key{}))})
	holder.set(k, err)
	if _, _, err := holder.Admit(token.Join(owner(3).Peer).Request, now, nil); !errors.Is(err, ErrFull) {
		t.Errorf("got %v", err)
	}
	holder.set(holder.Remove(member.pn.Peer)).says(member, ErrRemoved)
}

// The file is that of a holder which has admitted two PNs and removed the second.
func TestAStoredKeyringOpens(t *testing.T) {
	b, err := os.ReadFile("testdata/trust.json")
	if err != nil {
		t.Fatal(err)
	}
	m := (&machine{t: t}).set(Decode(owner(1), b))
	if log := m.Log(); !m.Holder() || !m.Certified() || !log.Finished || !log.Has(owner(2).Peer) || log.Has(owner(3).Peer) || !log.Revoked(log.Tokens[0].Key.ID()) {
		t.Errorf("got %+v", log)
	}
	for n := range len(b) - 1 {
		if _, err := Decode(owner(1), b[:n]); err == nil {
			t.Fatalf("the first %d bytes are taken for a keyring", n)
		}
	}
}

func FuzzInput(f *testing.F) {
	holder := found(f)
	a := holder.invite().Join(owner(2).Peer)
	request, take := holder.RequestKey()
	for _, seed := range [][]byte{a.Request, request, holder.Encode(), holder.Log().Statements()[0]} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = Decode(owner(1), b)
		_, _ = holder.GiveKey(b)
		_, _ = take(holder.Keyring, b)
		_, _ = a.Open(b)
		if k, _ := holder.Merge(holder.Log().CA, [][]byte{b}); k != holder.Keyring {
			t.Error("a statement is taken that the CA has not signed")
		}
		if _, _, err := holder.Admit(b, now, nil); err == nil && !bytes.Equal(b, a.Request) {
			t.Error("a request is admitted that the token has not signed")
		}
	})
}
