package ua

import (
	"bytes"
	"net/netip"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

// public returns the address that stands for a local one towards a peer.
func (u *UA) public(local, peer netip.Addr) netip.Addr {
	if u.config().Public != nil && !state.IsPrivate(peer) {
		if public := u.config().Public(local); public.IsValid() && public.Is4() == local.Is4() {
			return public
		}
	}
	return local
}

// advertise returns a message as a peer is to see it: beyond a 1:1 NAT, with the public address
// in Via, Contact and SDP.
func (u *UA) advertise(m *sipmsg.Message, peer netip.Addr) *sipmsg.Message {
	local, headers := u.config().Account.Addr, []sipmsg.Header{sipmsg.Contact}
	if via, _ := m.TopVia(); m.IsRequest() { // a CANCEL may have the Via of another node
		local, _ = sipmsg.URI{Host: via.Host, Port: via.Port}.HostPort()
		headers = append(headers, sipmsg.ViaHeader)
	}
	public := netip.AddrPortFrom(u.public(local.Addr(), peer), local.Port())
	if public == local {
		return m
	}
	m = m.Clone()
	for _, h := range headers {
		if value, ok := m.Value(h); ok {
			m.Set(h, strings.Replace(value, local.String(), public.String(), 1))
		}
	}
	if dialog.ContentType(m) == sdp.ContentType {
		last := func(a netip.AddrPort) []byte { return []byte(" " + a.Addr().String() + "\r\n") } // of o= and c=
		m.SetBody(sdp.ContentType, bytes.ReplaceAll(m.Body(), last(local), last(public)))
	}
	return m
}
