package cx

import (
	"slices"
	"strings"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

// UserName returns impi, or without one the private identity that is derived from a
// canonical public identity (TS 24.229 §5.3.1.2).
func UserName(impi, impu string) string {
	if impi == "" {
		_, impi, _ = strings.Cut(impu, ":")
	}
	return impi
}

// UAR returns a User-Authorization-Request of a user in the home network.
func (r Route) UAR(q hss.UserAuthorization) *diameter.Message {
	return r.request(diameter.UserAuthorization, diameter.UserName.Text(UserName(q.IMPI, q.IMPU)),
		diameter.PublicIdentity.Text(q.IMPU), diameter.VisitedNetworkIdentifier.Text(r.From.Realm))
}

// LIR returns a Location-Info-Request.
func (r Route) LIR(q hss.LocationInfo) *diameter.Message {
	return r.request(diameter.LocationInfo, diameter.PublicIdentity.Text(q.IMPU))
}

// MAR returns a Multimedia-Auth-Request of the S-CSCF serverName.
func (r Route) MAR(q hss.MultimediaAuth, serverName, scheme string, items uint32) *diameter.Message {
	item := diameter.AVPs{diameter.SIPAuthenticationScheme.Text(scheme)}
	if q.Sent != nil && q.AUTS != nil && scheme == SchemeAKA {
		item = append(item, diameter.SIPAuthorization.Bytes(slices.Concat(q.Sent.RAND[:], q.AUTS[:])))
	}
	return r.request(diameter.MultimediaAuth, diameter.UserName.Text(UserName(q.IMPI, q.IMPU)), diameter.PublicIdentity.Text(q.IMPU),
		diameter.SIPAuthDataItem.Group(item...), diameter.SIPNumberAuthItems.Uint32(items), diameter.ServerName.Text(serverName))
}

// SAR returns a Server-Assignment-Request of the S-CSCF serverName. It always asks
// for the profile, which repairs a missed PPR. Either identity may be empty.
func (r Route) SAR(q hss.ServerAssignment, serverName string) *diameter.Message {
	var avps diameter.AVPs
	if q.IMPI != "" {
		avps = append(avps, diameter.UserName.Text(q.IMPI))
	}
	if q.IMPU != "" {
		avps = append(avps, diameter.PublicIdentity.Text(q.IMPU))
	}
	return r.request(diameter.ServerAssignment, append(avps, diameter.ServerName.Text(serverName),
		diameter.ServerAssignmentType.Uint32(uint32(q.Type)), diameter.UserDataAlreadyAvailable.Uint32(0))...)
}

// Reason is the Reason-Code of an RTR (TS 29.229 §6.3.17).
type Reason uint32

// The reasons that this cluster sends.
const (
	PermanentTermination Reason = 0
	NewServerAssigned    Reason = 1
	ServerChange         Reason = 2
)

// RTR returns a Registration-Termination-Request.
func (r Route) RTR(impi string, identities []string, reason Reason) *diameter.Message {
	avps := diameter.AVPs{diameter.UserName.Text(impi)}
	for _, impu := range identities {
		avps = append(avps, diameter.PublicIdentity.Text(impu))
	}
	return r.request(diameter.RegistrationTermination,
		append(avps, diameter.DeregistrationReason.Group(diameter.ReasonCode.Uint32(uint32(reason))))...)
}

// PPR returns a Push-Profile-Request.
func (r Route) PPR(impi string, userData []byte) *diameter.Message {
	return r.request(diameter.PushProfile, diameter.UserName.Text(impi), diameter.UserData.Bytes(userData))
}
