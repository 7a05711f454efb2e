//go:build integration || soak

package calls

import (
	"net/netip"
	"slices"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/g711"
	"bellwether/media/stream"
)

const (
	ringbackHz = 425
	eventsPT   = 101
)

// relayScenarios are those in which the relay sends something of its own.
var relayScenarios = []struct {
	name   string
	habits habits
	run    func(p *phone)
}{
	{"an outside party hears music and ringback", habits{srtp: true}, outsidePartyWaits},
	{"a colleague hears music", habits{nat: true}, colleagueWaits},
	{"a colleague with direct media hears music", habits{}, colleagueWaits},
	{"a page gets no music", habits{}, page},
	{"keys are converted", habits{info: true}, convertKeys},
	{"a provider waits for the first packet", habits{}, providerWaits},
	{"transcoding of G.722", habits{codec: "G722"}, withoutCommonCodec},
	{"transcoding of Opus", habits{codec: "opus", pauses: true, nat: true, reliable: true}, withoutCommonCodec},
	{"transcoding to a colleague", habits{codec: "G722", nat: true, reliable: true}, callsColleague(habits{reliable: true})},
	{"transcoding to a colleague with Opus", habits{pauses: true}, callsColleague(habits{codec: "opus", pauses: true, nat: true})},
	{"transcoding begins at a transfer", habits{pauses: true}, transferTo("opus")},
	{"transcoding ends at a transfer", habits{codec: "G722", srtp: true}, transferTo("")},
}

func (p *phone) mute() { p.locked(func() { p.remote = netip.AddrPort{} }) }

// hearsMusic waits for a sound other than the holder's. The tune depends on the installed packages.
func (p *phone) hearsMusic() {
	p.t.Helper()
	p.locked(func() { p.heard = nil })
	p.until("hears music", func() bool {
		last := p.heard[max(0, len(p.heard)-g711.Rate/4):]
		return len(p.heard) > g711.Rate/2 && slices.Max(last) > 100 && !hasTone(last, phoneHz)
	})
}

func outsidePartyWaits(p *phone) {
	k, target := newTrunk(p).(trunk), p.system.register(p.t, habits{away: true})
	d := k.connect()
	k.provider.hears(phoneHz)
	p.wants(p.negotiate(d, "INVITE", "inactive"), 200, "a=inactive")
	k.provider.receives("INVITE", "a=sendonly")
	k.provider.hearsMusic()
	p.wants(p.request(d, "REFER", body{}, "Refer-To: <"+aor(target.user)+">"), 202)
	invite := target.receives("INVITE")
	k.provider.hears(ringbackHz)
	target.send(invite.Response(486, "", refuseTag))
	p.receives("NOTIFY", "SIP/2.0 486")
	p.wants(p.negotiate(d, "INVITE", "sendrecv"), 200)
	k.provider.hears(phoneHz)
	k.provider.locked(func() { d = k.provider.incoming })
	k.provider.hangUp(d) // the phone's BYE would recall it, so soon after a failed transfer
	p.receives("BYE")
}

func colleagueWaits(p *phone) {
	c := newColleague(p).(colleague)
	d := c.connect()
	c.far.hears(phoneHz)
	p.wants(p.negotiate(d, "INVITE", "sendonly"), 200, "a=recvonly")
	p.mute()
	c.far.hearsMusic()
	p.wants(p.negotiate(d, "INVITE", "sendrecv"), 200)
	p.hears(farHz)
	c.hearsUntilHangup(p, d)
}

// page refreshes a one-way call. The relay would turn inactive into sendonly.
func page(p *phone) {
	far := newColleague(p).(colleague).far
	d := p.newDialog(far.user)
	p.wants(p.negotiate(d, "INVITE", "sendonly"), 200)
	far.answered()
	p.wants(p.negotiate(d, "INVITE", "inactive"), 200)
	far.receives("INVITE", "a=inactive")
	p.hangUp(d)
	far.receives("BYE")
}

func convertKeys(p *phone) {
	k := newTrunk(p).(trunk)
	far := k.provider
	far.locked(func() { far.info, far.events = false, true })
	d := k.connect()
	far.hears(phoneHz)
	for _, key := range "11#" {
		p.press(d, string(key))
	}
	far.until("has the keys", func() bool { return far.keys == "11#" })
	far.locked(func() { far.pressed = '7' })
	p.receives("INFO", "Signal=7\r\nDuration=100\r\n")
	k.hearsUntilHangup(p, d)
}

func providerWaits(p *phone) {
	k := newTrunk(p).(trunk)
	for _, party := range []*phone{p, k.provider} {
		party.locked(func() { party.waits = true })
	}
	d := k.connect()
	p.hears(farHz)
	k.hearsUntilHangup(p, d)
}

// withKey puts a key that was pressed in the place of a packet's audio.
func (p *phone) withKey(packet *rtp.Packet) *rtp.Packet {
	if p.pressed != 0 {
		payload := stream.EventPayload(p.pressed, 100*time.Millisecond, g711.Rate, true)
		packet.PayloadType, packet.Marker, packet.Payload, p.pressed = eventsPT, true, payload[:], 0
	}
	return packet
}
