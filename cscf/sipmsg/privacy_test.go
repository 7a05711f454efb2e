package sipmsg

import (
	"strings"
	"testing"
)

func TestPrivacyWithholdsTheIdentity(t *testing.T) {
	for lines, want := range map[string]bool{
		"id": true, "USER": true, "header": true, "history ; id;critical": true, "session, id": true, "history|id": true, "none;id": true,
		"": false, "none": false, "history": false, "session;critical": false, "identity": false, "off": false,
	} {
		m := NewRequest("INVITE", "sip:a@b")
		for line := range strings.SplitSeq(lines, "|") {
			m.Add(Privacy, line)
		}
		if got := m.WithholdsIdentity(); got != want {
			t.Errorf("Privacy %q: got %t", lines, got)
		}
	}
}
