package merge

import (
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestWhoIsLockedOut(t *testing.T) {
	password := api.Credentials{MD5: strings.Repeat("1", 32)}
	sim := &api.AKA{K: strings.Repeat("2", 32), OPc: strings.Repeat("3", 32), AMF: api.DefaultAMF}
	noSIM := api.LockedAKA()
	noSIM.AMF = api.DefaultAMF
	for name, c := range map[string]struct {
		user api.NewSubscriber
		want bool
	}{
		"a password":                       {api.NewSubscriber{HA1: password}, false},
		"a password of the short name":     {api.NewSubscriber{ShortHA1: password}, false},
		"a SIM":                            {api.NewSubscriber{AKA: sim}, false},
		"a SIM beside a missing password":  {api.NewSubscriber{HA1: api.LockedCredentials(), AKA: sim}, false},
		"a password beside a missing SIM":  {api.NewSubscriber{HA1: password, AKA: noSIM}, false},
		"secrets that are elsewhere":       {api.NewSubscriber{}, false},
		"a missing password":               {api.NewSubscriber{HA1: api.LockedCredentials()}, true},
		"a missing SIM":                    {api.NewSubscriber{AKA: noSIM}, true},
		"an import that has not ended":     {api.NewSubscriber{HA1: api.PendingCredentials()}, true},
		"a disabled user with a password":  {disabled(api.NewSubscriber{HA1: password}), true},
		"a disabled user with a SIM":       {disabled(api.NewSubscriber{AKA: sim}), true},
		"such a user who is enabled again": {Enabled(disabled(api.NewSubscriber{HA1: password, AKA: sim})), false},
	} {
		const identity = "sip:21@example.org"
		c.user.IMPI, c.user.Identities = "21@example.org", []api.Identity{{URI: identity}}
		sub, err := Stored(c.user, "example.org")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if reason := sub.Lockout(); (reason != state.NoLockout) != c.want {
			t.Errorf("%s: the reason is %q", name, reason)
		}
		st, results := state.New().Apply(1, []state.Command{{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}})
		if got := st.LockedOut(identity); results[0].Err != nil || got != c.want {
			t.Errorf("%s: got %t, %v; want %t", name, got, results[0].Err, c.want)
		}
	}
}
