package rx

import (
	"fmt"
	"net/netip"

	"bellwether/cscf/diameter"
)

// Application is the application id of Rx.
const Application = 16777236

const (
	endUserSIPURI    = 2 // Subscription-Id-Type
	severalDialogues = 1 // SIP-Forking-Indication

	usageMedia, usageRTCP            = 0, 1 // Flow-Usage
	logout, administrative           = 1, 4 // Termination-Cause
	bearerReleased, allocationFailed = 4, 9 // Specific-Action
)

// aar returns the content of an AAR (TS 29.214 §5.6.1). Open5GS needs the address in updates too.
func aar(user string, phone netip.Addr, s service, granted []component) (avps diameter.AVPs) {
	for _, c := range withRemoved(s.Components, granted) {
		avps = append(avps, c.avp())
	}
	if s.Forked {
		avps = append(avps, diameter.SIPForkingIndication.Uint32(severalDialogues))
	}
	return append(avps,
		diameter.SpecificAction.Uint32(bearerReleased), diameter.SpecificAction.Uint32(allocationFailed),
		diameter.SubscriptionID.Group(diameter.SubscriptionIDType.Uint32(endUserSIPURI), diameter.SubscriptionIDData.Text(user)),
		diameter.FramedAddress(phone))
}

func (c component) avp() diameter.AVP {
	avps := diameter.AVPs{diameter.MediaComponentNumber.Uint32(c.Number), c.RTP.avp(1, usageMedia)}
	if c.RTCP.valid() {
		avps = append(avps, c.RTCP.avp(2, usageRTCP))
	}
	avps = append(avps, diameter.MediaType.Uint32(c.Type), diameter.FlowStatus.Uint32(c.Status))
	for _, rate := range (diameter.AVPs{
		diameter.MaxRequestedBandwidthUL.Uint32(c.UL), diameter.MaxRequestedBandwidthDL.Uint32(c.DL),
		diameter.RSBandwidth.Uint32(c.RS), diameter.RRBandwidth.Uint32(c.RR),
	}) {
		if rate.Uint32() > 0 { // else the PCRF's own value counts
			avps = append(avps, rate)
		}
	}
	return diameter.MediaComponentDescription.Group(append(avps, diameter.CodecData.Text(c.Codecs[Phone]), diameter.CodecData.Text(c.Codecs[Far]))...)
}

func (f flow) avp(number, usage uint32) diameter.AVP {
	rule := func(direction string, from, to netip.AddrPort) diameter.AVP {
		return diameter.FlowDescription.Text(fmt.Sprintf("permit %s 17 from %v %d to %v %d", direction, from.Addr(), from.Port(), to.Addr(), to.Port()))
	}
	return diameter.MediaSubComponent.Group(diameter.FlowNumber.Uint32(number),
		rule("out", f[Far], f[Phone]), rule("in", f[Phone], f[Far]), diameter.FlowUsage.Uint32(usage))
}
