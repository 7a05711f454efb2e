package dialog

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func unwrap(cpim string) (contentType, body string) {
	m := sipmsg.NewRequest("MESSAGE", "sip:a@b")
	m.SetBody("Message/CPIM", []byte(cpim))
	contentType, b := Content(m)
	return contentType, string(b)
}

var wrapped = map[string]string{
	"From: <sip:a@b>\r\n\r\nContent-type: Text/Plain; charset=utf-8\r\n\r\na\r\n\r\nb": "text/plain a\r\n\r\nb",
	"From: <sip:a@b>\nContent-Type: text/html\n\na":                                    "text/html a",
	"From: <sip:a@b>\r\n\r\nContent-Transfer-Encoding: base64\r\n\r\nYQ==":             " ",
	"From: <sip:a@b>\r\n": " ",
}

func TestTheContentOfCPIM(t *testing.T) {
	for cpim, want := range wrapped {
		if contentType, body := unwrap(cpim); contentType+" "+body != want {
			t.Errorf("%q holds %q and %q", cpim, contentType, body)
		}
	}
}

func FuzzContent(f *testing.F) {
	for cpim := range wrapped {
		f.Add(cpim)
	}
	f.Fuzz(func(t *testing.T, cpim string) {
		if _, body := unwrap(cpim); !strings.HasSuffix(cpim, body) {
			t.Errorf("got %q", body)
		}
	})
}
