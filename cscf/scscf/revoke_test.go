package scscf_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
)

func TestARegistrationGetsItsCredentialAcrossAnUpgrade(t *testing.T) {
	const aor = "sip:alice@ims.test"
	stored := func(b *bench) (size int) {
		b.Sleep(time.Second)
		b.Store.Range(b.cfg.Group, func(r ha.Record) bool {
			if r.Key == "user/alice" {
				size = len(r.Value)
			}
			return true
		})
		return size
	}
	replacePassword := func(b *bench) {
		alice, _ := b.State().Subscriber("alice")
		alice.HA1, alice.ShortHA1 = state.HA1{"MD5": strings.Repeat("1", 32)}, nil
		b.Apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{alice}}})
	}
	wantContacts := func(t *testing.T, b *bench, want int) {
		t.Helper()
		b.Sleep(time.Second)
		if got := b.r.Figures().Contacts; got != want {
			t.Errorf("%d contacts, want %d", got, want)
		}
	}

	run(t, "a record of 0.3.0 lasts until the next password", func(t *testing.T, b *bench) {
		b.register("alice", aor, "Contact: <sip:a@192.0.2.1>")
		b.e.Die()
		b.start()
		wantContacts(t, b, 1)
		replacePassword(b)
		wantContacts(t, b, 0)
	})
	run(t, "the end of the upgrade stores the credential", func(t *testing.T, b *bench) {
		b.register("alice", aor, "Contact: <sip:a@192.0.2.1>")
		before := stored(b)
		b.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.CredentialVersion}})
		if got, want := stored(b)-before, 1+len(state.Credential{}); got != want {
			t.Errorf("the record grows by %d bytes, want %d: 0.3.0 reads none of them", got, want)
		}
		wantContacts(t, b, 1)
		b.e.Die()
		replacePassword(b)
		b.start()
		wantContacts(t, b, 0)
	})
}
