package ifc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"bellwether/cscf/sipmsg"
)

const offer = "v=0\r\no=- 1 1 IN IP4 192.0.2.1\r\ns=-\r\nc=IN IP4 192.0.2.1\r\nt=0 0\r\nm=audio 4000 RTP/AVP 8 101\r\n" +
	"a=rtpmap:8 PCMA/8000\r\na=rtpmap:101 telephone-event/8000\r\na=ptime:20\r\na=sendrecv\r\n"

func request(t testing.TB, method, uri, contentType, body string) *Request {
	t.Helper()
	m, err := sipmsg.Parse(fmt.Appendf(nil, "%s %s SIP/2.0\r\nVia: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK1\r\nMax-Forwards: 69\r\n"+
		"f: <sip:alice@ims.test>;tag=1\r\nTo: <sip:bob@ims.test>\r\nCall-ID: c\r\nCSeq: 1 %[1]s\r\nContact: <sip:alice@192.0.2.1>\r\n"+
		"P-Asserted-Identity: <sip:alice@ims.test>\r\nP-Asserted-Identity: <tel:+15550100>\r\nX-Plan: gold\r\n"+
		"Accept-Contact: *;+g.3gpp.icsi-ref=\"urn%%3Aurn-7%%3A3gpp-service.ims.icsi.mmtel\"\r\n"+
		"Content-Type: %[3]s\r\nContent-Length: %d\r\n\r\n%s", method, uri, contentType, len(body), body))
	if err != nil {
		t.Fatal(err)
	}
	return &Request{Message: m, Registered: true}
}

func invite(t testing.TB) *Request {
	t.Helper()
	return request(t, "INVITE", "sip:bob@ims.test;user=ip", "application/sdp", offer)
}

// compile puts an SPT without groups into group 0.
func compile(t testing.TB, c Criterion, spts ...SPT) *Criterion {
	t.Helper()
	for _, s := range spts {
		if s.Groups == nil {
			s.Groups = []int{0}
		}
		c.SPTs = append(c.SPTs, s)
	}
	c.Server.Name = "sip:as.test"
	compiled, err := Compile(c)
	if err != nil {
		t.Fatal(err)
	}
	return compiled
}

func method(name string) SPT          { return SPT{Kind: Method, Name: name} }
func header(name, content string) SPT { return SPT{Kind: SIPHeader, Name: name, Content: content} }
func line(name, content string) SPT {
	return SPT{Kind: SessionDescription, Name: name, Content: content}
}
func target(content string) SPT   { return SPT{Kind: RequestURI, Content: content} }
func direction(c SessionCase) SPT { return SPT{Kind: Case, Case: c} }

// TS 29.228 (annex F): each kind of service point trigger matches its part of a request.
func TestEveryKindOfTrigger(t *testing.T) {
	call, number := invite(t), request(t, "MESSAGE", "tel:+15550199;npdi", "text/plain", offer)
	nested := request(t, "INVITE", "sip:bob@ims.test:5070", `multipart/mixed; boundary="a"`,
		"--a\r\nContent-Type: text/plain\r\n\r\nm=video\r\n--a\r\nContent-Type: multipart/alternative;boundary=b\r\n\r\n"+
			"--b\r\ncontent-type: Application/SDP\r\n\r\n"+offer+"\r\n--b--\r\n--a--\r\n")
	refresh := request(t, "REGISTER", "sip:ims.test", "text/plain", "")
	refresh.Registration = ReRegistration
	registering := func(types ...RegistrationType) SPT { return SPT{Kind: Method, Name: "REGISTER", Registrations: types} }
	for _, tt := range []struct {
		name string
		spt  SPT
		r    *Request
		want bool
	}{
		{"the method in any case", method("invite"), call, true},
		{"another method", method("NOTIFY"), call, false},
		{"any registration", registering(), refresh, true},
		{"the registration type", registering(DeRegistration, ReRegistration), refresh, true},
		{"all three types", registering(0, 1, 2), refresh, true},
		{"another type", registering(InitialRegistration), refresh, false},
		{"a type does not match an INVITE", registering(InitialRegistration), call, false},
		{"the session case", direction(Originating), call, true},
		{"another session case", direction(OriginatingCDIV), call, false},
		{"the whole URI", target("^sip:b.b@"), call, true},
		{"the host alone", target(`^ims\.test$`), call, true},
		{"the host and port", target(`^ims\.test:5070$`), nested, true},
		{"the number alone", target(`^\+1555[[:digit:]]+$`), number, true},
		{"another URI", target("carol"), call, false},
		{"a header is present", header("x-plan", ""), call, true},
		{"a header is absent", header("Privacy", ".*"), call, false},
		{"a part of a name is no match", header("Pla.", ""), call, false},
		{"a compact name in the request", header("From", "alice"), call, true},
		{"a compact name in the trigger", header("t", "bob"), call, true},
		{"an expression finds a compact name", header("from|to", "alice"), call, true},
		{"the second line of a header", header("P-Asserted-Identity", "^<tel:"), call, true},
		{"content has a letter case", header("X-Plan", "Gold"), call, false},
		{"an SDP line", line("m", "^audio .* 101$"), call, true},
		{"a space in content counts", line("m", " 10 "), call, false},
		{"another type of line", line("[ac]", "audio"), call, false},
		{"text is not SDP", line("m", ""), number, false},
		{"SDP in nested parts", line("m", "audio"), nested, true},
		{"a text part is not SDP", line("m", "video"), nested, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, tt.spt.Negated = range []bool{false, true} {
				c, want := compile(t, Criterion{}, tt.spt), tt.want != tt.spt.Negated
				if got := c.Matches(tt.r); got != want || c.Explain(tt.r)[0].Holds != want {
					t.Errorf("%s: got %v, %v; want %v", c.Trigger(), got, c.Explain(tt.r), want)
				}
			}
		})
	}
}

// TS 29.228 (annex C): a trigger point is evaluated in conjunctive or disjunctive normal form.
func TestNormalForms(t *testing.T) {
	for bits := range 8 {
		a, b, c := bits&1 != 0, bits&2 != 0, bits&4 != 0
		spt := func(holds bool, groups ...int) SPT {
			return SPT{Kind: Method, Name: "INVITE", Negated: !holds, Groups: groups}
		}
		for cnf, want := range map[bool]bool{true: (a || b) && (b || c), false: a && b || b && c} {
			criterion := compile(t, Criterion{CNF: cnf}, spt(a, 7), spt(b, 7, 2), spt(c, 2))
			if got := criterion.Matches(invite(t)); got != want {
				t.Errorf("%s: got %v, want %v", criterion.Trigger(), got, want)
			}
		}
	}
}

func TestExplain(t *testing.T) {
	c, r := compile(t, Criterion{Part: UnregisteredPart, CNF: true}, line("m", "audio"), header("Privacy", "id")), invite(t)
	want := []Finding{{"while unregistered", false, "registered"}, {"sdp m ~ audio", true, "m=audio 4000 RTP/AVP 8 101"}, {"header Privacy ~ id", false, ""}}
	if got := c.Explain(r); !reflect.DeepEqual(got, want) || c.Matches(r) {
		t.Errorf("got %v, match %v; want %v and no match", got, c.Matches(r), want)
	}
	if r.Registered = false; !c.Matches(r) {
		t.Error("got no match for an unregistered user")
	}
	if r.Message.SetBody("application/sdp", []byte("m=video 1")); c.Matches(r) {
		t.Error("got a match on the body that was replaced")
	}
}

func TestServesUnregistered(t *testing.T) {
	for c, want := range map[*Criterion]bool{
		compile(t, Criterion{}):                                                       true,
		compile(t, Criterion{Part: RegisteredPart}):                                   false,
		compile(t, Criterion{}, method("REGISTER")):                                   false,
		compile(t, Criterion{}, method("INVITE"), direction(Originating)):             false,
		compile(t, Criterion{CNF: true}, method("INVITE"), direction(Originating)):    true,
		compile(t, Criterion{}, method("INVITE"), direction(TerminatingUnregistered)): true,
	} {
		if got := c.ServesUnregistered(); got != want {
			t.Errorf("%s %s: got %v, want %v", c.Trigger(), c.Part, got, want)
		}
	}
}

func FuzzPattern(f *testing.F) {
	for _, expr := range []string{".*a.*", ".*.*", `a\.*`, "^a.*", ".*a|b.*", "(?i)a", ".*?$"} {
		f.Add(expr, "bA.")
	}
	f.Fuzz(func(t *testing.T, expr, text string) {
		if p, err := compileContent(expr); err == nil && utf8.ValidString(text) && !strings.ContainsRune(text, utf8.RuneError) {
			if got, want := p.match(text), regexp.MustCompile(expr).MatchString(text); got != want {
				t.Errorf("got %v, package regexp %v", got, want)
			}
		}
	})
}

func FuzzBody(f *testing.F) {
	f.Add("multipart/mixed;boundary=a", "--a\r\nContent-Type: application/sdp\r\n\r\nm=\r\n--a--")
	c := compile(f, Criterion{}, line(".", "x$"))
	f.Fuzz(func(t *testing.T, contentType, body string) {
		r := invite(t)
		r.Message.SetBody(contentType, []byte(body))
		if c.Matches(r) != c.Explain(r)[0].Holds {
			t.Error("the explanation contradicts the match")
		}
	})
}

// BenchmarkTwentyCriteria evaluates all criteria of a large profile for a new INVITE.
func BenchmarkTwentyCriteria(b *testing.B) {
	call, orig := method("INVITE"), direction(Originating)
	var list List
	for _, spts := range [][]SPT{
		{method("REGISTER")}, {method("MESSAGE"), header("Content-Type", "vnd.3gpp.sms")},
		{method("PUBLISH"), header("Event", ".*presence.*")}, {header("Event", "message-summary"), method("SUBSCRIBE")},
		{method("OPTIONS"), orig}, {call, orig}, {call, direction(TerminatingRegistered)},
		{call, direction(TerminatingUnregistered)}, {call, direction(OriginatingCDIV)},
		{call, orig, target(`^sip:\*[0-9]{2}`)}, {call, orig, target(`^tel:\+1900`)}, {call, target("conference")},
		{call, header("Accept-Contact", ".*mmtel.*")}, {call, header("Accept-Contact", `\+g\.oma\.sip-im`)},
		{call, header("Recv-Info", "g.3gpp.ussd")}, {call, header("Privacy", "id|user")},
		{call, header("P-Asserted-Identity", `tel:\+1555[0-9]+`)}, {call, header("X-Plan", "^(gold|silver)$")},
		{call, line("m", "^video")}, {call, line("a", "T38")},
	} {
		list = append(list, compile(b, Criterion{}, spts...))
	}
	m := invite(b).Message
	b.ReportAllocs()
	for b.Loop() {
		r, matches := Request{Message: m, Registered: true}, 0
		for _, c := range list {
			if c.Matches(&r) {
				matches++
			}
		}
		if matches != 4 {
			b.Fatalf("got %d matches, want 4", matches)
		}
	}
}
