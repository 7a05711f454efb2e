package merge

import (
	"encoding/hex"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// State is the cluster state as a Store.
type State struct{ State *state.State }

// Owner is that of Store.
func (s State) Owner(uri string) (string, bool) {
	sub, ok := s.State.SubscriberByIdentity(uri)
	return sub.IMPI, ok
}

// Service is that of Store.
func (s State) Service(uri string) string { return trunking.ServiceAt(s.State, uri) }

// Plan is that of Store.
func (s State) Plan() *state.State { return s.State }

// Subscriber leaves out the offset of the sequence numbers, which the state keeps
// for as long as the keys are the same.
func (s State) Subscriber(impi string) (api.NewSubscriber, bool) {
	sub, ok := s.State.Subscriber(impi)
	if !ok {
		return api.NewSubscriber{}, false
	}
	return Loaded(sub), true
}

// Loaded is the reverse of Stored.
func Loaded(sub state.Subscriber) api.NewSubscriber {
	credentials := func(h state.HA1) api.Credentials { return api.Credentials{MD5: h["MD5"], SHA256: h["SHA-256"]} }
	out := api.NewSubscriber{IMPI: sub.IMPI, Name: sub.Name, Realm: sub.Realm, HA1: credentials(sub.HA1), ShortHA1: credentials(sub.ShortHA1)}
	for _, id := range sub.Identities {
		out.Identities = append(out.Identities, api.Identity{URI: id.URI, Set: id.Set, Barred: id.Barred})
	}
	if a := sub.AKA; a != nil {
		out.AKA = &api.AKA{K: hex.EncodeToString(a.K), OPc: hex.EncodeToString(a.OPc), AMF: hex.EncodeToString(a.AMF[:])}
	}
	return out
}

// Stored turns what an operator gives into what the state keeps.
func Stored(n api.NewSubscriber, domain string) (state.Subscriber, *api.Error) {
	out := state.Subscriber{IMPI: n.IMPI, Name: n.Name, Realm: n.Realm, HA1: byAlgorithm(n.HA1), ShortHA1: byAlgorithm(n.ShortHA1)}
	if out.Realm == "" {
		out.Realm = domain
	}
	if n.AKA != nil {
		var err *api.Error
		if out.AKA, err = keys(n); err != nil {
			return out, err
		}
	}
	for _, id := range n.Identities {
		u, err := sipmsg.ParseURI(id.URI)
		if err != nil {
			return out, api.Errorf(api.Invalid, "identity %q of %s cannot be read", id.URI, n.IMPI).Advise("write it as sip:user@domain or tel:+number")
		}
		out.Identities = append(out.Identities, state.Identity{URI: u.AOR(), Set: id.Set, Barred: id.Barred})
	}
	return out, nil
}

// keys reads the keys of a USIM, and keeps them out of its error.
func keys(n api.NewSubscriber) (*state.AKA, *api.Error) {
	out := &state.AKA{}
	k, err1 := hex.DecodeString(n.AKA.K)
	opc, err2 := hex.DecodeString(n.AKA.OPc)
	amf, err3 := hex.DecodeString(n.AKA.AMF)
	if err1 != nil || err2 != nil || err3 != nil || len(amf) != len(out.AMF) {
		return nil, api.Errorf(api.Invalid, "the keys of the USIM of %s are malformed", n.IMPI).Advise("write K and OPc as 32 hex digits, AMF as 4")
	}
	out.K, out.OPc, out.AMF = k, opc, [2]byte(amf)
	return out, nil
}

// byAlgorithm returns credentials as the state keeps them; nil for none.
func byAlgorithm(c api.Credentials) state.HA1 {
	if c == (api.Credentials{}) {
		return nil
	}
	h := state.HA1{}
	if c.MD5 != "" {
		h["MD5"] = c.MD5
	}
	if c.SHA256 != "" {
		h["SHA-256"] = c.SHA256
	}
	return h
}
