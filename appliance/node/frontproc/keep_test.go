package frontproc

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestASubscriberWhoIsChangedKeepsTheSecretsThatAreNotGiven(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		ctx := t.Context()
		alice := subscriber("alice")
		alice.AKA = &api.AKA{K: strings.Repeat("01", 16), OPc: strings.Repeat("02", 16), AMF: "8000"}
		n.add(alice)
		seen, err := n.admin.Subscriber(ctx, "alice@ims.test")
		if err != nil {
			t.Fatal(err)
		}

		change := subscriber("alice", "tel:+4930111")
		change.HA1, change.Keep = api.Credentials{}, true
		refusedWith(t, n.admin.AddSubscriber(ctx, change, false), api.Invalid, "replace")
		if err := n.admin.AddSubscriber(ctx, change, true); err != nil {
			t.Fatal(err)
		}
		sub, err := n.admin.Subscriber(ctx, "tel:+4930111")
		if err != nil || sub.IMPI != "alice@ims.test" || len(sub.Algorithms) != 1 || sub.AKA == nil {
			t.Errorf("stored as %+v, %v", sub, err)
		}

		if got := sub.Revision; got == "" || got == seen.Revision {
			t.Errorf("the revision is %q, and was %q", got, seen.Revision)
		}
		change.Was = seen.Revision
		refusedWith(t, n.admin.AddSubscriber(ctx, change, true), api.Conflict, "changed concurrently")
		change.Was = sub.Revision
		if err := n.admin.AddSubscriber(ctx, change, true); err != nil {
			t.Error(err)
		}
		change.Was = ""

		change.Realm = "other.test"
		refusedWith(t, n.admin.AddSubscriber(ctx, change, true), api.Invalid, "give the password again")
		nobody := subscriber("bob")
		nobody.HA1, nobody.Keep = api.Credentials{}, true
		refusedWith(t, n.admin.AddSubscriber(ctx, nobody, true), api.NotFound, "bob")
	})
}
