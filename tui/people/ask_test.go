package people

import (
	"strings"
	"testing"
)

func TestACallIsFoundByEverySpellingOfItsUser(t *testing.T) {
	for _, tt := range []struct {
		id, party string
		want      bool
	}{
		{"sip:alice@ims.test", "sip:alice@ims.test:5060", true},
		{"sip:alice@ims.test", "sip:alice@192.0.2.1", true},
		{"sip:alice@ims.test", "sips:alice@[2001:db8::1]:5061;transport=tcp", true},
		{"sip:alice@ims.test", "sip:alice@ims.test.example", false},
		{"sip:alice@ims.test", "sip:malice@192.0.2.1", false},
		{"tel:+4930123", "sip:+4930123@ims.test;user=phone", true},
		{"tel:+4930123", "tel:+49301234", false},
	} {
		if got := strings.Contains(tt.party, userPart(tt.id)) && among([]string{tt.id}, tt.party); got != tt.want {
			t.Errorf("%s is found as %s: %t, want %t", tt.party, tt.id, got, tt.want)
		}
	}
}
