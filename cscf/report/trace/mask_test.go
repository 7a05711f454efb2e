package trace

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestSecretsAreMasked(t *testing.T) {
	for _, tt := range []struct{ name, line, want string }{
		{"the answer to a challenge", `Authorization: Digest username="a@h", response="0123abcd", cnonce="77"`, `Authorization: Digest username="a@h", response="xxxxxxxx", cnonce="77"`},
		{"without quotes, in other letters", `PROXY-authorization : DIGEST Response = 0123abcd,nc=1`, `PROXY-authorization : DIGEST Response = xxxxxxxx,nc=1`},
		{"on a folded line", "Authorization: Digest nc=1,\r\n response=\r\n \"0123\"", "Authorization: Digest nc=1,\r\n response=\r\n \"xxxx\""},
		{"behind a quote that is not closed", `Authorization: Digest username="a, response="0123", nc=1`, `Authorization: Digest username="a, response="xxxx", nc=1`},
		{"that has no end", `Authorization: Digest response="01 23`, `Authorization: Digest response="xx xx`},
		{"of a SIM that is out of step", `Authorization: Digest auts="AbC=", nonce="n=="`, `Authorization: Digest auts="xxxx", nonce="n=="`},
		{"a password that is hardly hidden", `Authorization: Basic YWxpY2U6c2VjcmV0`, `Authorization: Basic xxxxxxxxxxxxxxxx`},
		{"credentials without a scheme", `Authorization: response="0123"`, `Authorization: xxxxxxxxxxxxxxx`},
		{"keys for the P-CSCF", `WWW-Authenticate: Digest realm="h", nonce="ck", ck="00ff", ik="11ee", qop="auth"`, `WWW-Authenticate: Digest realm="h", nonce="ck", ck="xxxx", ik="xxxx", qop="auth"`},
		{"the answer of the server", `Authentication-Info: rspauth="0123", qop=auth`, `Authentication-Info: rspauth="xxxx", qop=auth`},
		{"other headers stay", `Warning: response="0123"`, `Warning: response="0123"`},
		{"the key of media", "a=crypto:1 AES_CM_128_HMAC_SHA1_80 Inline:a2V5|2^20|1:4", "a=crypto:1 AES_CM_128_HMAC_SHA1_80 Inline:xxxxxxxxxxxxx"},
		{"a key of an unknown method", "a=crypto:1 S other:a2V5", "a=crypto:x x xxxxxxxxxx"},
		{"an old key", "k=base64:a2V5", "k=xxxxxxxxxxx"},
		{"a key in MIKEY", "a=key-mgmt:mikey AQAF", "a=key-mgmt:xxxxx xxxx"},
		{"the password of ICE", "a=ice-ufrag:u\r\n a=ice-pwd:p4ss", "a=ice-ufrag:u\r\n a=ice-pwd:xxxx"},
		{"a DTMF digit", "Signal=7\r\nDuration=160", "Signal=x\r\nDuration=160"},
		{"a DTMF digit with spaces", "signal = #", "signal = x"},
		{"other lines of SDP stay", "a=fingerprint:sha-256 00:11", "a=fingerprint:sha-256 00:11"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, end := range []string{"\r\n", "\n", "\r"} {
				const frame = "INVITE sip:b@h SIP/2.0\r\nSupported: k=v\r\n\r\n"
				raw := []byte(frame + tt.line + end + "v=0" + end)
				Mask(raw)
				if got := strings.TrimSuffix(strings.TrimPrefix(string(raw), frame), end+"v=0"+end); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			}
		})
	}
}

func TestABodyThatIsADTMFDigitIsMasked(t *testing.T) {
	for _, tt := range []struct{ format, want string }{
		{"Content-Type: application/dtmf\r\nContent-Length: 1\r\n\r\n%s", "x"},
		{"c :\n Application/DTMF ;a=b\n\n %s\n", "x"},
		{"c: multipart/mixed;boundary=b\r\n\r\n--b\r\nContent-Type: application/dtmf\r\n\r\n%s\r\n--b\r\n\r\ntext\r\n--b--", "x"},
		{"Content-Type: application/dtmf-relay\r\n\r\nSignal=%s\r\nDuration=160\r\n", "x"},
		{"Accept: application/dtmf\r\nContent-Type: application/sdp\r\n\r\n%s", "7"},
		{"Content-Type: text/plain\r\n\r\n%s", "x"},
		{"Content-Type: audio/telephone-event\r\n\r\n%s", "x"},
		{"Content-Type: application/vnd.nortelnetworks.digits\r\n\r\n%s", "x"},
		{"Content-Type: application/kpml-response+xml\r\n\r\n%s", "x"},
	} {
		format := "INFO sip:b@h SIP/2.0\r\n" + tt.format
		raw := fmt.Appendf(nil, format, "7")
		if Mask(raw); string(raw) != fmt.Sprintf(format, tt.want) {
			t.Errorf("got %q, want the digit as %s", raw, tt.want)
		}
	}
}

func TestTheDTMFDigitOfAWebPageIsMasked(t *testing.T) {
	raw := PageMessage([]byte(`<DTMF call="1" digit="7" ms="70"/>`), "c")
	if Mask(raw); !bytes.HasPrefix(raw, []byte(`<DTMF call="1" digit="x" ms="70"/>`)) {
		t.Errorf("got %q", raw)
	}
}

func TestWhatPeopleWriteIsMasked(t *testing.T) {
	const text = "Geheim"
	const multipart = "c: multipart/mixed;boundary=b\r\n\r\n--b\r\nContent-Type: application/sdp\r\n\r\nv=0\r\n--b\r\n%s\r\n\r\n" + text + "\r\n--b--"
	messages := []string{
		"MESSAGE sip:b@h SIP/2.0\r\nCall-ID: shown\r\n\r\n" + text,
		"\r\nMESSAGE sip:b@h SIP/2.0\nCall-ID: shown\nc: application/unheard-of\n\n--\n\n" + text,
		"INVITE sip:b@h SIP/2.0\r\nSubject: " + text + "\r\nCall-ID: shown\r\n\r\n",
		"MESSAGE sip:b@h SIP/2.0\r\nCall-ID: shown\r\n" + fmt.Sprintf(multipart, "Content-ID: untyped"),
		string(PageMessage([]byte(`<Text v="1" seq="3" id="1">a`+"\n"+text+`</Text>`), "shown")),
		string(PageMessage([]byte(`<WebCall v="1"><group>shown</group><subject>`+text+`</subject><field name="a">1</field><field name="b">`+text+`</field></WebCall>`), "c")),
	}
	for _, method := range []string{"MESSAGE", "INFO", "INVITE"} {
		for _, kind := range []string{"text/plain;charset=UTF-8", "TEXT/html", "message/cpim", "application/vnd.3gpp.sms", "application/vnd.3gpp2.sms", "application/vnd.3gpp.ussd+xml"} {
			start, header := method+" sip:b@h SIP/2.0\r\nCall-ID: shown\r\n", "Content-Type: "+kind
			messages = append(messages, start+header+"\r\n\r\nFrom: a\r\n\r\n"+text, start+fmt.Sprintf(multipart, header))
		}
	}
	for _, m := range messages {
		raw := []byte(m)
		Mask(raw)
		if bytes.Contains(raw, []byte(text)) || !bytes.Contains(raw, []byte("shown")) {
			t.Errorf("got %q", raw)
		}
		if strings.HasPrefix(m, "INVITE") && strings.Contains(m, "v=0") && !bytes.Contains(raw, []byte("v=0")) {
			t.Errorf("the SDP is masked too: %q", raw)
		}
	}
}

func FuzzMask(f *testing.F) {
	f.Add([]byte("c:application/dtmf\r\n\r\n1\r\n--\nSignal="))
	f.Add([]byte("Authorization: Digest response=\"0123\\\", nc=1\r\n \r\n\r\nk=1\r\na=crypto:1 \xc4\xb0 inline:"))
	f.Add([]byte("Authorization:response\r\na=\nk=\r:"))
	f.Fuzz(func(t *testing.T, in []byte) {
		out := bytes.Clone(in)
		Mask(out)
		if len(out) != len(in) {
			t.Fatalf("%d bytes became %d", len(in), len(out))
		}
		for i, c := range out {
			if c != in[i] && (c != 'x' || space(in[i])) {
				t.Fatalf("byte %d was %q and is %q", i, in[i], c)
			}
		}
		// A credential is hidden wherever it stands.
		const secret = "5ecretAnswer"
		raw := append(bytes.Clone(in), "\r\nAuthorization: Digest nc=1, response=\""+secret+"\"\r\nk="+secret+"\r\n"...)
		if Mask(raw); bytes.Contains(raw, []byte(secret)) {
			t.Fatalf("a secret is left in %q", raw)
		}
	})
}

func FuzzRead(f *testing.F) {
	l := New(1)
	l.Add(&Message{At: noon, From: "p1", Raw: []byte("x")})
	f.Add(l.segments[0])
	f.Fuzz(func(t *testing.T, segment []byte) {
		l := &Log{keep: 1, segments: [][]byte{segment}}
		l.Find(Query{CallID: "x", Limit: 10, Bytes: 1000})
		m, _, ok := next(segment)
		if !ok {
			return
		}
		again := New(1)
		again.Add(&m)
		if got, _, ok := next(again.segments[0]); !ok || got.From != m.From || got.To != m.To || !bytes.Equal(got.Raw, m.Raw) || got.Remote != m.Remote {
			t.Fatalf("%+v became %+v", m, got)
		}
	})
}
