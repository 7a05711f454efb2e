package diameter

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"
)

func TestAMessageIsLaidOutAsInRFC6733(t *testing.T) {
	m := &Message{FlagRequest | FlagProxiable, LocationInfo, testApplication, 1, 2, AVPs{UserName.Text("a"), ReasonCode.Uint32(3)}}
	want := "01000030c000012e010000000000000100000002" + "000000014000000961000000" + "00000268c0000010000028af00000003"
	if got := hex.EncodeToString(m.Encode()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheTextOfAMessageHasNoSecretAndNoControlCharacter(t *testing.T) {
	got := Identity{"hss\x1b", "test"}.Answer(lir(), UserUnknown, SIPAuthDataItem.Group(
		SIPAuthorization.Text("s3cret"), ConfidentialityKey.Text("s3cret"), IntegrityKey.Text("s3cret"),
		SIPDigestAuthenticate.Group(DigestHA1.Text("s3cret")), Attribute(9999).Text("s3cret"),
	)).String()
	if !strings.HasPrefix(got, "LIA 5001 ERROR_USER_UNKNOWN\r\n") || strings.Contains(got, "s3cret") || strings.Contains(got, "\x1b") {
		t.Errorf("got %q", got)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(lir(ProxyInfo.Group(ProxyHost.Text("relay")), ApplicationAVP(1)).Encode())
	f.Add(Identity{}.Answer(lir(), UserUnknown).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, fault := parse(b)
		_ = m.String()
		if fault != nil {
			m.AVPs = m.AVPs[:min(len(m.AVPs), maxAVPs/2)]
			m = Identity{}.Answer(m, fault.Result, fault.failedAVP()...)
		}
		again, err := Parse(m.Encode())
		if err != nil || !bytes.Equal(again.Encode(), m.Encode()) {
			t.Fatalf("%v does not survive encoding: %v", m, err)
		}
	})
}
