package backend

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

func (s *Backend) home() home.Network {
	return home.Network{Domain: s.cfg.Domain, Aliases: s.cfg.Aliases}
}

// resolveIdentity returns the public identity that an operator means by a name: a
// URI as a phone may write it, a URI without its scheme, a user of the home domain, a
// global number, or the IMPI of a subscriber, also without the home domain. An IMPI
// stands for the subscriber's default identity. For a name that is no subscriber's,
// the result is the likeliest reading.
func resolveIdentity(st *state.State, network home.Network, name string) (string, error) {
	name = strings.TrimSpace(name)
	qualified := api.QualifiedIMPI(name, network.Domain)
	readings := []string{"sip:" + qualified}
	switch {
	case strings.Contains(name, ":"):
		readings = []string{name}
	case strings.HasPrefix(name, "+") && !strings.Contains(name, "@"):
		readings = []string{"tel:" + name, "sip:" + qualified}
	}
	likeliest := ""
	for i, text := range readings {
		u, err := sipmsg.ParseURI(text)
		if err != nil {
			continue
		}
		if _, ok := st.SubscriptionByIdentity(u.AOR()); ok {
			return u.AOR(), nil
		}
		if i == 0 {
			likeliest = u.AOR()
		}
	}
	if sub, ok := byIMPI(st, name, qualified); ok {
		return defaultIdentity(sub), nil
	}
	if err := dialplan.CheckSingle(name); err != nil {
		return "", api.Errorf(api.Invalid, "%v", err)
	}
	if aor, ok := network.Identity(st, readings[0]); ok { // as a phone writes it
		if _, ok := st.SubscriptionByIdentity(aor); ok {
			return aor, nil
		}
	}
	if likeliest == "" {
		return "", api.Errorf(api.Invalid, "%q is not an identity", name).Advise("write it as sip:user@domain or tel:+number")
	}
	return likeliest, nil
}

// resolveSubscriber returns the subscriber that an operator means by a name. A whole
// IMPI comes before the readings of resolveIdentity.
func resolveSubscriber(st *state.State, network home.Network, name string) (state.Subscriber, bool) {
	if sub, ok := byIMPI(st, name, api.QualifiedIMPI(name, "")); ok {
		return sub, true
	}
	aor, err := resolveIdentity(st, network, name)
	if err != nil {
		return state.Subscriber{}, false
	}
	return st.SubscriberByIdentity(aor)
}

// byIMPI returns the subscriber of the first IMPI that is stored.
func byIMPI(st *state.State, impis ...string) (state.Subscriber, bool) {
	for _, impi := range impis {
		if sub, ok := st.Subscriber(impi); ok {
			return sub, true
		}
	}
	return state.Subscriber{}, false
}

// defaultIdentity returns the first identity that is not barred, or else the first.
func defaultIdentity(sub state.Subscriber) string {
	for _, id := range sub.Identities {
		if !id.Barred {
			return id.URI
		}
	}
	return sub.Identities[0].URI
}

// listedAs returns the identity under which people know a user who has registered with aor.
func listedAs(st *state.State, aor string) string { return home.Global(st, publicFor(st, aor)) }

// publicFor returns the subscriber's default identity in place of a barred one that only spells
// the IMPI, as that of an IMSI does (TS 23.003 §13.4B).
func publicFor(st *state.State, aor string) string {
	sub, _ := st.SubscriptionByIdentity(aor)
	for _, id := range sub.Identities {
		if id.URI == aor && id.Barred && aor == "sip:"+sub.IMPI {
			return defaultIdentity(sub)
		}
	}
	return aor
}
