package people

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
	"bellwether/tui/form"
)

func TestTheFormStoresHashesForBothUserNames(t *testing.T) {
	for _, name := range []string{"1001", "1001@Example.ORG"} {
		s, faults := read(form.Values{impi: name, password: "pw", again: "pw", stored: both}, api.Subscriber{}, "example.org")
		if len(faults) > 0 || s.IMPI != "1001@example.org" ||
			s.HA1.MD5 != digest.HA1(digest.MD5, "1001@example.org", "example.org", "pw") ||
			s.ShortHA1.MD5 != digest.HA1(digest.MD5, "1001", "example.org", "pw") {
			t.Errorf("%s: got %+v with the faults %v, or wrong hashes", name, s, faults)
		}
	}
}
