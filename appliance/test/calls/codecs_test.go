//go:build integration || soak

package calls

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var opusLine = regexp.MustCompile(`a=rtpmap:(\d+) opus/48000/2\s`)

func (h habits) codecName() string { return cmp.Or(h.codec, "PCMU") }

// findsCodec reports whether the formats of a description have the phone's codec, and adopts its payload type.
func (p *phone) findsCodec(text, formats string) bool {
	if p.codec == "opus" {
		found := opusLine.FindStringSubmatch(text)
		if found == nil {
			return false
		}
		p.pt, _ = strconv.Atoi(found[1]) // as the pattern has checked
	}
	return slices.Contains(strings.Fields(formats), strconv.Itoa(p.pt))
}

// withoutCommonCodec has a phone talk to a provider with only PCMU, in an outgoing and an incoming call.
func withoutCommonCodec(p *phone) {
	k := newTrunk(p).(trunk)
	hold(p, k)
	p.play(phoneHz)
	k.provider.dial(p.user)
	d := p.answered()
	p.hears(farHz)
	k.provider.hears(phoneHz)
	p.hangUp(d)
}

func transferTo(codec string) func(*phone) {
	return func(p *phone) {
		newTrunk(p).transfer(p.system.register(p.t, habits{codec: codec, pauses: p.pauses, srtp: p.srtp}))
	}
}

func callsColleague(h habits) func(*phone) {
	return func(p *phone) {
		far := p.system.registerAt(p.t, h, p.system.otherProxy)
		far.play(farHz)
		hold(p, colleague{p, far})
	}
}
