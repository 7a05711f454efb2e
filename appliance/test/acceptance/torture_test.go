//go:build integration || soak

package acceptance

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/torture"
)

// torment is a torture message, ours or a published one, and what must come of it.
type torment struct{ torture.Message }

func torments(messages []torture.Message) (all []torment) {
	for _, m := range messages {
		all = append(all, torment{m})
	}
	return all
}

// tortureTimeout ends a test that hangs.
const tortureTimeout = 30 * time.Second

// headerValues reads the values of the headers whose names match a pattern,
// without the parser under test. It does not unfold lines.
func headerValues(raw []byte, names string) (values []string) {
	head, _, _ := bytes.Cut(raw, []byte("\r\n\r\n"))
	for _, m := range regexp.MustCompile(`(?im)^(?:`+names+`):[ \t]*([^\r]*)`).FindAllSubmatch(head, -1) {
		values = append(values, string(m[1]))
	}
	return values
}

// responseKey is text that only a response to the message has: its Call-ID or,
// without one, its branch.
func responseKey(raw []byte) string {
	if ids := headerValues(raw, "Call-ID|i"); len(ids) > 0 {
		return ids[0]
	}
	return string(cookied.Find(raw))
}

// final sends the message and returns the final response, nil if none comes.
// It is known by its responseKey. Without an answer it is
// repeated, since a source gets only so many answers of the front itself.
func (m torment) final(t testing.TB, w *wire, raw []byte) *answer {
	t.Helper()
	key := responseKey(raw)
	w.send(t, string(raw))
	for end := time.Now().Add(tortureTimeout); time.Now().Before(end); {
		got := w.receive(t, time.Second)
		if got == "" && w.transport == "UDP" {
			w.send(t, string(raw))
		}
		a := answer{raw: got}
		if _, err := fmt.Sscanf(got, "SIP/2.0 %d ", &a.status); err != nil || a.status < 200 {
			continue
		}
		if !strings.Contains(got, key) {
			continue // a repeat of an earlier one
		}
		_ = a.Parse([]byte(got)) // may be as wrong as the request
		return &a
	}
	return nil
}

// discarded sends the message and then an OPTIONS, and wants no response to the
// message before the response to the OPTIONS.
func (m torment) discarded(t testing.TB, w *wire) {
	t.Helper()
	w.send(t, string(m.Raw))
	probe := text(w.request("OPTIONS", "sip:"+w.to.String(), "alive"), "")
	branch := branchOf.FindStringSubmatch(probe)[1]
	w.send(t, probe)
	for end := time.Now().Add(tortureTimeout); time.Now().Before(end); {
		switch got := w.receive(t, time.Second); {
		case got == "":
			w.send(t, probe)
		case strings.Contains(got, responseKey(m.Raw)):
			t.Errorf("answered: %.300q", got)
		case strings.HasPrefix(got, "SIP/2.0 200 ") && strings.Contains(got, branch):
			return
		}
	}
	t.Error("an OPTIONS after the message is not answered 200")
}

// RFC 4475: our own message for each of its 49 classes, over UDP from a sender
// that is not registered, gets the response that the RFC requires or allows, or
// is discarded, and the core keeps serving.
//
//test:soak
func TestTortureFromAStranger(t *testing.T) {
	t.Parallel()
	tortureFromAStranger(t, torture.Own())
}

func tortureFromAStranger(t *testing.T, messages []torture.Message) {
	n, addr := sharedCluster(t).Node("n1"), freshNet()
	w := newWireAt(t, netip.AddrPortFrom(addr(1), 5060), n.P())
	for _, m := range torments(messages) {
		t.Run(m.Name, func(t *testing.T) {
			if m.Stranger == torture.None {
				m.discarded(t, w)
				return
			}
			raw := m.Raw
			if m.Name == "contact-uri-parameter" {
				// The published one has the branch of the message before it,
				// and would be taken for a retransmission.
				raw = cookied.ReplaceAll(raw, []byte("branch=z9hG4bK${1}again"))
			}
			a := m.final(t, w, raw)
			if a == nil || fmt.Sprint(a.status) != m.Stranger {
				t.Errorf("§%s, %s: answered %+v, want %s", m.Section, m.Description, a, m.Stranger)
			}
		})
	}
	alive(t, w)
}

// RFC 4475: our own message for each of its 49 classes, over a TCP connection
// of its own, is answered on that connection; where the start of the next
// message cannot be known, the connection is closed.
//
//test:soak
func TestTortureOverTCP(t *testing.T) {
	t.Parallel()
	tortureOverTCP(t, torture.Own())
}

func tortureOverTCP(t *testing.T, messages []torture.Message) {
	n, addr := sharedCluster(t).Node("n1"), freshNet()
	for _, m := range torments(messages) {
		t.Run(m.Name, func(t *testing.T) {
			w := dialWire(t, addr(1), n.P())
			// With the branch that came over UDP it would be the same transaction.
			m.Raw = cookied.ReplaceAll(m.Raw, []byte("branch=z9hG4bK${1}tcp"))
			switch m.TCP {
			case torture.None, torture.Wait:
				w.send(t, string(m.Raw))
				if got, err := w.read(200 * time.Millisecond); got != "" {
					t.Errorf("answered %q, %v", got, err)
				}
			case torture.Close:
				w.send(t, string(m.Raw))
				if got := w.closed(t, tortureTimeout); !strings.HasPrefix(got, "SIP/2.0 400 ") {
					t.Errorf("answered %q before the end, want 400", got)
				}
			case torture.Two:
				// Its second length is short by three bytes, which on a stream begin
				// a third message.
				w.send(t, string(m.Raw[:len(m.Raw)-3]))
				one, _ := w.read(tortureTimeout)
				two, _ := w.read(tortureTimeout)
				if !strings.HasPrefix(one, "SIP/2.0 403 ") || !strings.HasPrefix(two, "SIP/2.0 403 ") {
					t.Errorf("answered %q and %q", one, two)
				}
			default:
				a := m.final(t, w, m.Raw)
				if a == nil || fmt.Sprint(a.status) != m.TCP {
					t.Errorf("§%s, %s: answered %+v, want %s", m.Section, m.Description, a, m.TCP)
				}
			}
		})
	}
	alive(t, dialWire(t, addr(1), n.P()))
}

var (
	sipURI    = regexp.MustCompile(`sip:(?:([^@ ]*)@)?[a-z][a-z.-]*`)
	fromAndTo = regexp.MustCompile(`(?m)^(?:To|From): [^\r]*`)
	fromURI   = regexp.MustCompile(`(?im)^((?:from|f)[ \t]*:(?:[^\r]|\r\n[ \t])*?)sip:[^@ ]*@[a-z][a-z.-]*`)
	toTag     = regexp.MustCompile(`(?im)^(to[ \t]*:\s*\S+)\s*;\s*tag\s*=\s*\w+`)
	bareURI   = regexp.MustCompile(`^sip:[^;]*`)
	fewHops   = regexp.MustCompile(`(?m)^Max-Forwards: [1-8]\r$`)
	routes    = regexp.MustCompile(`(?m)^Route:[^\r]*\r\n([ \t][^\r]*\r\n)*`)
	cookied   = regexp.MustCompile(`branch=z9hG4bK([^;,\s]+)`)
)

func (m torment) isRegister() bool { return bytes.HasPrefix(m.Raw, []byte("REGISTER ")) }

// user is the user in the home domain that the message calls or registers, ""
// if it has no SIP URI there. Users that register get a prefix, which keeps
// them apart from those that are called.
func (m torment) user() string {
	line, _, _ := strings.Cut(string(m.Raw), "\n")
	prefix := ""
	if m.isRegister() {
		line, prefix = headerValues(m.Raw, "To")[0], "registering."
	}
	switch uri := sipURI.FindStringSubmatch(line); {
	case uri == nil:
		return ""
	case uri[1] == "":
		return "host." + strings.TrimPrefix(uri[0], "sip:")
	default:
		return prefix + uri[1]
	}
}

// tortureUsers stores the subscribers SET-caller, SET-called, who has every
// identity that the messages call, and one for each user that they register. It
// returns the names of the latter by user.
func tortureUsers(t *testing.T, c *localcluster.Cluster, set string, all []torment) (registrants map[string]string) {
	t.Helper()
	registrants = map[string]string{}
	subs := []api.NewSubscriber{subscriber(set + "-caller")}
	var called []api.Identity
	seen := map[string]bool{"": true}
	for _, m := range all {
		user := m.user()
		if seen[user] {
			continue
		}
		seen[user] = true
		u, err := sipmsg.ParseURI("sip:" + user + "@" + domain)
		if err != nil {
			t.Fatal(err)
		}
		id := api.Identity{URI: u.AOR()}
		if m.isRegister() {
			registrants[user] = fmt.Sprintf("%s-reg%d", set, len(registrants))
			subs = append(subs, subscriber(registrants[user], id))
		} else {
			called = append(called, id)
		}
	}
	subs = append(subs, subscriber(set+"-called", called...))
	if _, err := c.Nodes[0].Admin.ImportSubscribers(within(t, tortureTimeout), subs); err != nil {
		t.Fatal(err)
	}
	return registrants
}

// adapted is the message as one of the home domain. The host of the Request-URI
// is replaced, and the URI of From, of a REGISTER also that of To; the route is the
// phone's own; five hops need as many; and branches that the messages share are
// made different. Everything else stays as it is.
func (m torment) adapted(w *wire, number int) []byte {
	end := bytes.IndexByte(m.Raw, '\n') + 1
	line, rest := string(m.Raw[:end]), string(m.Raw[end:])
	home := func(s string) string { return sipURI.ReplaceAllLiteralString(s, "sip:"+m.user()+"@"+domain) }
	rest = fewHops.ReplaceAllLiteralString(rest, "Max-Forwards: 70\r")
	rest = cookied.ReplaceAllString(rest, fmt.Sprintf("branch=z9hG4bK${1}%s%d", m.File, number))
	if m.isRegister() {
		return []byte(sipURI.ReplaceAllLiteralString(line, "sip:"+domain) + fromAndTo.ReplaceAllStringFunc(rest, home))
	}
	rest = routes.ReplaceAllLiteralString(rest, "")
	rest = fromURI.ReplaceAllString(rest, "${1}sip:"+w.user+"@"+domain)
	if m.Name == "white-space" {
		rest = toTag.ReplaceAllString(rest, "$1") // outside of a dialog
	}
	return []byte(home(line) + "Route: <sip:" + w.to.String() + ";lr>, " + w.serviceRoute + "\r\n" + rest)
}

// tortureAnswer is what the phone that is called answers.
func tortureAnswer(m *sipmsg.Message) []int {
	contentType, _ := m.Value(sipmsg.ContentType)
	for v := range m.Named("Accept") {
		if m.Method() == "INVITE" && !strings.Contains(v, "application/sdp") {
			return []int{406}
		}
	}
	switch {
	case m.Method() != "INVITE":
		return []int{200}
	case contentType != "application/sdp":
		return []int{415}
	}
	return []int{486}
}

// RFC 4475: our own message for each of its 49 classes, addressed to the home
// domain and sent by a registered phone: a valid request reaches the called
// phone or the registrar with its meaning and its body; an invalid one is
// refused as the RFC requires and reaches nobody.
func TestTortureFromAPhone(t *testing.T) {
	t.Parallel()
	tortureFromAPhone(t, "torture", torture.Own())
}

func tortureFromAPhone(t *testing.T, set string, messages []torture.Message) {
	c := start(t, usual, nil)
	n, addr := c.Node("n1"), freshNet()
	// Some Vias look like a NAT, and the relay would rewrite the bodies that are compared.
	if _, err := n.Admin.Set(t.Context(), "media.relay", "never"); err != nil {
		t.Fatal(err)
	}
	registrants := tortureUsers(t, c, set, torments(messages))
	fresh := newWire(t, addr(4), n.P())
	for _, user := range append(slices.Sorted(maps.Values(registrants)), set+"-called", set+"-caller") {
		fresh.registration(t, user, "SHA-256", "Contact: *", "Expires: 0") // the test may run again
	}
	w := newWireAt(t, netip.AddrPortFrom(addr(1), 5060), n.P())
	w.register(t, set+"-caller")
	far := newWire(t, addr(2), c.Node("n2").P())
	far.register(t, set+"-called")
	callee := far.serve(t, tortureAnswer)
	reg := newWireAt(t, netip.AddrPortFrom(addr(3), 5060), n.P())

	for _, m := range torments(messages) {
		t.Run(m.Name, func(t *testing.T) {
			raw := m.adapted(w, 1)
			if m.isRegister() {
				m.register(t, reg, registrants[m.user()], raw)
				return
			}
			if m.Phone == torture.None {
				m.discarded(t, w)
				return
			}
			a := m.final(t, w, raw)
			if a == nil || fmt.Sprint(a.status) != m.Phone {
				t.Fatalf("§%s, %s: answered %+v, want %s", m.Section, m.Description, a, m.Phone)
			}
			if m.Phone == "420" {
				if v := value(&a.Message, sipmsg.Unsupported); v != headerValues(raw, "Proxy-Require")[0] {
					t.Errorf("Unsupported is %q", v)
				}
			}
			if !slices.Contains([]string{"200", "486", "406", "415"}, m.Phone) {
				callee.nothing(t)
				return
			}
			m.arrived(t, callee, raw, a)
		})
	}
	alive(t, w)
}

// nothing says that nothing came so far.
func (c *callee) nothing(t testing.TB) {
	t.Helper()
	for {
		select {
		case raw := <-c.requests:
			if !strings.HasPrefix(raw, "ACK ") {
				t.Errorf("came to the phone of %s:\n%s", c.w.user, raw)
			}
		default:
			return
		}
	}
}

// arrived compares what came to the phone that was called with what was sent.
func (m torment) arrived(t *testing.T, callee *callee, raw []byte, final *answer) {
	t.Helper()
	sent, err := sipmsg.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	got, text := callee.take(t, sent.Method())
	same := func(what string, g, w any) {
		t.Helper()
		if fmt.Sprint(g) != fmt.Sprint(w) {
			t.Errorf("%s is %q, sent %q", what, g, w)
		}
	}
	same("Call-ID", got.CallID(), sent.CallID())
	same("From tag", got.FromTag(), sent.FromTag())
	same("body", string(got.Body()), string(sent.Body()))
	for _, h := range []sipmsg.Header{sipmsg.From, sipmsg.To, sipmsg.CSeq, sipmsg.Contact} {
		same(h.String(), value(got, h), value(sent, h))
	}
	// The caller's Vias are the last ones, in their order; the first of them
	// says where it came from.
	vias, own := slices.Collect(got.Elements(sipmsg.ViaHeader)), slices.Collect(sent.Elements(sipmsg.ViaHeader))
	ours := hops
	if sent.Method() == "INVITE" && len(vias) == 1 { // it was shortened, and its response has got them back
		vias, ours = slices.Collect(final.Elements(sipmsg.ViaHeader)), 0
	}
	if len(vias) != ours+len(own) {
		t.Fatalf("%d Vias, want %d:\n%s", len(vias), ours+len(own), text)
	}
	same("Vias", vias[ours+1:], own[1:])
	if called := strings.TrimPrefix(strings.Fields(string(raw))[1], "sip:"); !strings.Contains(value(got, sipmsg.PCalledPartyID), strings.SplitN(called, "@", 2)[0]) {
		if sent.Method() == "INVITE" || m.Name == "semicolon-in-user" {
			t.Errorf("P-Called-Party-ID is %q, called was %s", value(got, sipmsg.PCalledPartyID), called)
		}
	}
}

// register sends a REGISTER, again with credentials if it is challenged, and
// looks at what was stored.
func (m torment) register(t *testing.T, w *wire, user string, raw []byte) {
	t.Helper()
	a := m.final(t, w, raw)
	if a == nil {
		t.Fatalf("§%s, %s: no answer", m.Section, m.Description)
	}
	if m.Phone != "401" && a.status == 401 {
		auth := w.authorize(t, a, user, "SHA-256")
		raw = m.adapted(w, 2)
		line := bytes.IndexByte(raw, '\n') + 1
		raw = slices.Concat(raw[:line], []byte(auth+"\r\n"), raw[line:])
		a = m.final(t, w, raw)
	}
	if a == nil || fmt.Sprint(a.status) != m.Phone {
		t.Fatalf("§%s, %s: answered %+v, want %s", m.Section, m.Description, a, m.Phone)
	}
	var stored []string
	for v := range a.Elements(sipmsg.Contact) {
		stored = append(stored, regexp.MustCompile(`;expires=\d+`).ReplaceAllString(v, ""))
	}
	// The user has exactly the contacts of the message: that of
	// contact-uri-parameter replaces the equal URI of contact-header-parameter.
	var want []string
	if m.Phone == "200" {
		for _, contact := range headerValues(raw, "Contact|m") {
			want = append(want, bareURI.ReplaceAllString(contact, "<$0>"))
		}
		if len(want) == 0 {
			t.Fatal("the message has no Contact")
		}
	}
	if !slices.Equal(stored, want) {
		t.Errorf("stored is %q, want %q", stored, want)
	}
	if m.Name == "bare-contact-with-headers" { // a query of what is registered
		if a := w.registration(t, user, "SHA-256"); len(slices.Collect(a.Elements(sipmsg.Contact))) != 0 {
			t.Errorf("stored is\n%s", a.raw)
		}
	}
}
