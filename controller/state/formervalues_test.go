package state

import (
	"strings"
	"testing"
)

func TestAReplacedPasswordIsRememberedUntilItsUserIsRemoved(t *testing.T) {
	const impi = "a@x"
	hash := func(digit string) string { return strings.Repeat(digit, 32) }
	st := New()
	apply := func(cmd Command) {
		next, results := st.Apply(st.Index()+1, []Command{cmd})
		if err := results[0].Check(); err != nil {
			t.Fatal(err)
		}
		st = next
	}
	put := func(digit string) {
		user := Subscriber{IMPI: impi, Identities: []Identity{{URI: "sip:" + impi}}, HA1: HA1{"MD5": hash(digit)}}
		apply(Command{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{user}}})
	}
	put("0")
	put("1") // before the upgrade, which an older controller applies too
	apply(Command{RaiseSchema: &RaiseSchema{To: FormerValuesVersion}})
	for _, digit := range []string{"2", "3", "3"} {
		put(digit)
	}
	for digit, want := range map[string]bool{"0": false, "1": true, "2": true, "3": false} {
		if got := st.FormerValues(impi).Has(Fingerprint(hash(digit))); got != want {
			t.Errorf("password %s is a former one: got %t, want %t", digit, got, want)
		}
	}
	apply(Command{RemoveSubscriber: &RemoveSubscriber{IMPI: impi}})
	if got := st.FormerValues(impi); !got.Has(Fingerprint(hash("2"))) || !got.Has(Fingerprint(hash("3"))) {
		t.Errorf("the passwords of the removed user are forgotten: %q", got)
	}
}
