package gateway_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/role"
)

// restartHSS starts an HSS that, like Open5GS, pairs in memory whatever identities a UAR names,
// and refuses the MAR and SAR of any other pair. It returns the pairs.
func (w *world) restartHSS(clock *aka.Clock, refusal diameter.Result) *sync.Map {
	var pairs sync.Map
	secrets := hss.NewEmbedded(hss.Config{State: w.home.State, Realm: domain, Clock: clock})
	w.scriptHSS(func(m *diameter.Message) (diameter.Result, diameter.AVPs) {
		impi, impu := m.Text(diameter.UserName), m.Text(diameter.PublicIdentity)
		if m.Command == diameter.UserAuthorization {
			pairs.Store(impi+" "+impu, true)
			return diameter.Success, nil
		}
		if _, paired := pairs.Load(impi + " " + impu); !paired {
			return refusal, nil
		}
		if m.Command != diameter.MultimediaAuth {
			return diameter.Success, diameter.AVPs{diameter.UserData.Text(userData(impi, impu, ""))}
		}
		d := cx.AuthData{IMPI: impi, Realm: domain}
		for range 2 { // with a spare vector, the response to a challenge needs no MAR
			secrets.MultimediaAuth(hss.MultimediaAuth{IMPU: "sip:" + impi}, func(a hss.MultimediaAuthAnswer, _ error) {
				if d.HA1 = a.HA1["MD5"]; a.Vector != nil {
					d.Vectors = append(d.Vectors, *a.Vector)
				}
			})
		}
		return diameter.Success, d.AVPs()
	})
	return &pairs
}

func TestARestartOfTheHSS(t *testing.T) {
	for _, refusal := range []diameter.Result{diameter.UserUnknown, diameter.IdentitiesDontMatch, diameter.IdentityNotRegistered} {
		for _, user := range []string{alice, sim} {
			inWorld(t, user+" refreshes and de-registers after "+refusal.String(), func(w *world) {
				clock := aka.NewClock()
				w.restartHSS(clock, refusal)
				p := w.registered(user)
				w.core.Sleep(5 * time.Minute)
				w.restartHSS(clock, refusal)
				p.register(200)

				p.authorization = ""
				p.authorize(p.attempt())
				w.restartHSS(clock, refusal)
				if got := p.attempt().Status(); got != 200 {
					w.Fatalf("with a restart after the challenge: got %d, want 200", got)
				}
				w.restartHSS(clock, refusal)
				p.register(200, "Expires: 0")
			})
		}
	}
	inWorld(t, "a registered identity is not paired with another subscriber", func(w *world) {
		other := w.phone(bob)
		other.AOR = w.registered(alice).AOR
		pairs := w.restartHSS(nil, diameter.IdentitiesDontMatch)
		other.register(401)
		if _, paired := pairs.Load(bob + " " + other.AOR); paired {
			w.Error("the HSS got a UAR for that pair")
		}
	})
	inWorld(t, "the operator sees what remains refused", func(w *world) {
		p := w.registered(alice)
		w.scriptHSS(func(*diameter.Message) (diameter.Result, diameter.AVPs) { return diameter.UserUnknown, nil })
		p.register(401)
		r, _ := w.roles.Load(w.groups[state.SCSCF])
		if got := r.(role.Refuser).Refused(alice).Why; !strings.Contains(got, "the HSS answers UAA 5001") {
			w.Errorf("the cause is %q", got)
		}
		if got := r.(role.Role).Stats().Counters["register_refused_by_hss"]; got != 3 {
			w.Errorf("%d of 3 refusals are counted", got)
		}
	})
}
