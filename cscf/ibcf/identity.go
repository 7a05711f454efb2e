package ibcf

import (
	"strings"

	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// party is who the network says is at the far end of a leg in the core. Only one field is set.
type party struct {
	Identity string `cbor:",omitempty"` // of a user, or of a service of the media server
	Trunk    string `cbor:",omitempty"` // of another outside party
}

// partyOf reads an initial INVITE from the core, or its 2xx. No phone can write these headers.
func partyOf(m *sipmsg.Message) party {
	if name, _, _ := strings.Cut(private.TrunkOf(m).Name, ";"); name != "" {
		return party{Trunk: strings.Clone(name)}
	}
	uri := firstAddress(m, sipmsg.PAssertedIdentity).URI
	if uri == "" && m.IsRequest() && len(diversionsOf(m)) == 0 { // a PN asserts no identity that is withheld
		uri = servedUser(m)
	}
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return party{}
	}
	return party{Identity: strings.Clone(u.AOR())}
}

// callerOf returns the party of an initial INVITE from the core. In a diverted call from a ring,
// only the leg names a caller who withholds the identity.
func (b *IBCF) callerOf(m *sipmsg.Message) party {
	p, user := partyOf(m), private.LegOf(m).Withheld
	if p == (party{}) && user != "" {
		p.Identity = dialplan.Identity(b.env.State(), b.cfg.Home.Domain, user)
	}
	return p
}

func servedUser(m *sipmsg.Message) string { return firstAddress(m, sipmsg.PServedUser).URI }

func isMediaServer(identity string) bool {
	u, _ := sipmsg.ParseURI(identity)
	return service.IsMedia(u)
}

// subscriber returns the identity of a party that is a subscriber, or "".
func (b *IBCF) subscriber(p party) string {
	if _, ok := b.env.State().PrivateIdentity(p.Identity); !ok || isMediaServer(p.Identity) {
		return ""
	}
	return p.Identity
}

// transferor returns the identity whose class applies to a REFER; "" if it may not lead outside.
// The media server marks the targets that an operator has set, unlike digits that a caller dials.
func (b *IBCF) transferor(in *leg, refer *sipmsg.Message) string {
	st, sender := b.env.State(), in.Party.Identity
	if sender == "" && b.cfg.Site != nil { // a PN names its media server in the REFER
		sender = partyOf(refer).Identity
	}
	if _, user := st.PrivateIdentity(sender); user || !isMediaServer(sender) {
		return b.subscriber(in.Party)
	}
	by := firstAddress(refer, sipmsg.ReferredBy)
	u, _ := sipmsg.ParseURI(by.URI)
	if identity := u.AOR(); (by.Params.Has("configured") || u.Params.Has("configured")) && dialplan.Exists(st, identity) {
		return identity
	}
	return ""
}
