package profiles

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

const invite = "INVITE sip:bob@example.org SIP/2.0\nSubject: one\n two\nContent-Type: application/sdp\nContent-Length: 999\n\nv=0\nm=video 9\n"

func TestRequestsAsPeopleSaveThem(t *testing.T) {
	for name, text := range map[string]string{
		"typed":             invite,
		"saved on Windows":  "\ufeff" + strings.ReplaceAll(invite, "\n", " \r\n"),
		"cut from a trace":  strings.ReplaceAll("12:00:01 192.0.2.1 -> 192.0.2.2\n\n"+invite, "\n", "\n    "),
		"without a version": strings.TrimSpace(strings.Replace(invite, " SIP/2.0", "", 1)),
	} {
		m, err := parseRequest([]byte(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if subject, _ := m.Value(sipmsg.Subject); subject != "one two" || string(m.Body()) != "v=0\r\nm=video 9\r\n" {
			t.Errorf("%s: got %q", name, m.Bytes())
		}
	}
}

func TestWrongRequests(t *testing.T) {
	for text, want := range map[string]string{
		"SIP/2.0 200 OK\n":                       "there is no request line",
		strings.Replace(invite, "\n\n", "\n", 1): `line 6: "v=0" is not a header`,
		strings.ReplaceAll(invite, "\n", "\n\n"): "line 2: the empty line starts a body",
		strings.Repeat(invite, 1000):             "the request has more than",
	} {
		if _, err := parseRequest([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func FuzzParseRequest(f *testing.F) {
	f.Add([]byte(invite))
	f.Fuzz(func(t *testing.T, file []byte) {
		if m, err := parseRequest(file); err == nil && !m.IsRequest() {
			t.Errorf("got %q, want a request", m.Bytes())
		}
	})
}
