package state

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode"
)

// The settings of the media relay.
const (
	MediaRelaySetting  = "media.relay"            // RelayNAT, RelayAlways or RelayNever
	MediaSRTPSetting   = "media.srtp"             // SRTPEndToEnd, SRTPOptional or SRTPWithTLS
	MediaPortsSetting  = "media.ports"            // such as DefaultMediaPorts
	MediaPublicSetting = "media.public_addresses" // pairs such as 10.0.0.1=203.0.113.5
	MediaDSCPSetting   = "media.dscp"             // of audio packets, 0 to 63; default DefaultDSCP
)

// DefaultDSCP is Expedited Forwarding, the class of telephony (RFC 4594 §4.1).
const DefaultDSCP = 46

// The values of MediaSRTPSetting.
const (
	SRTPEndToEnd = "end-to-end" // the phones' keys pass unchanged; the default
	SRTPOptional = "optional"   // SDES ends at the relay, and is offered to every phone (RFC 8643)
	SRTPWithTLS  = "tls"        // SDES ends at the relay, and is required of a called phone on TLS
)

// DefaultMediaPorts is the value of MediaPortsSetting where it is not set.
const DefaultMediaPorts = "10000-19999"

// CheckMediaSetting validates a value of MediaPortsSetting or MediaPublicSetting. It
// accepts any other setting.
func CheckMediaSetting(name, value string) (err error) {
	switch {
	case name == MediaPortsSetting && value != "":
		_, _, err = ParseMediaPorts(value)
	case name == MediaPublicSetting:
		_, err = parsePublicAddresses(value)
	}
	return err
}

// ParseMediaPorts reads a value of MediaPortsSetting, and rounds its first port up to an even one.
func ParseMediaPorts(text string) (low, high int, err error) {
	first, last, _ := strings.Cut(text, "-")
	low, _ = strconv.Atoi(strings.TrimSpace(first))
	high, _ = strconv.Atoi(strings.TrimSpace(last))
	if low < 1024 || high > 65535 || high < low || high-low-low%2 < 7 {
		return 0, 0, fmt.Errorf("%.40q is no range of 8 or more ports between 1024 and 65535; write it like %s", text, DefaultMediaPorts)
	}
	return low + low%2, high, nil
}

// MediaPorts returns the first and the last UDP port of the relay. The first is even.
func (s *State) MediaPorts() (low, high int) {
	if text, set := s.Setting(MediaPortsSetting); set {
		if low, high, err := ParseMediaPorts(text); err == nil {
			return low, high
		}
	}
	low, high, _ = ParseMediaPorts(DefaultMediaPorts)
	return low, high
}

func parsePublicAddresses(text string) (map[netip.Addr]netip.Addr, error) {
	pairs := map[netip.Addr]netip.Addr{}
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		left, right, _ := strings.Cut(field, "=")
		local, _ := netip.ParseAddr(left)
		public, _ := netip.ParseAddr(right)
		if !local.IsValid() || !public.IsGlobalUnicast() || public.Zone() != "" || local.Is4() != public.Is4() {
			return nil, fmt.Errorf("%.90q is no service address with its public address; write it like 10.0.0.1=203.0.113.5", field)
		}
		if pairs[local].IsValid() {
			return nil, fmt.Errorf("%s is listed twice; give it one public address", local)
		}
		if slices.Contains(slices.Collect(maps.Values(pairs)), public) {
			return nil, fmt.Errorf("%s is listed twice; give each address its own public address", public)
		}
		pairs[local] = public
	}
	return pairs, nil
}

type publicAddresses struct {
	text  string
	pairs map[netip.Addr]netip.Addr
}

// lastPublicAddresses saves parsing the setting for each call.
var lastPublicAddresses atomic.Pointer[publicAddresses]

// PublicAddresses maps the nodes' addresses behind a 1:1 NAT to their public ones. The
// map must not be changed.
func (s *State) PublicAddresses() map[netip.Addr]netip.Addr {
	text, _ := s.Setting(MediaPublicSetting)
	if text == "" {
		return nil
	}
	last := lastPublicAddresses.Load()
	if last == nil || last.text != text {
		last = &publicAddresses{text: text}
		last.pairs, _ = parsePublicAddresses(text)
		lastPublicAddresses.Store(last)
	}
	return last.pairs
}

// IsServiceAddr reports whether a is a service address of any node.
func (s *State) IsServiceAddr(a netip.Addr) bool {
	for n := range s.Nodes() {
		if a.IsValid() && (a == n.Service || a == n.Service6) {
			return true
		}
	}
	return false
}

// HomeNode returns the name of the node whose service addresses a group uses.
func (s *State) HomeNode(g GroupID) string {
	n, _, _ := s.home(g)
	return n.Name
}
