package alg

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg/sdp"
)

var (
	// pathAttributes describe a transport that ends at the relay.
	pathAttributes = []string{
		"candidate", "remote-candidates", "end-of-candidates", "ice-ufrag", "ice-pwd", "ice-options", "ice-lite",
		"ice-mismatch", "ice-pacing", "rtcp", "altc", "bundle-only", "source-filter",
	}
	// keyAttributes negotiate encryption, also by RFC 5939.
	keyAttributes = []string{"k=", "crypto", "key-mgmt", "fingerprint", "setup", "tls-id", "zrtp-hash", "acap", "tcap", "pcfg", "acfg"}
	// webRTCAttributes do not pass between a browser and the core.
	webRTCAttributes = []string{
		"mid", "group", "rtcp-mux", "rtcp-mux-only", "rtcp-rsize", "extmap", "extmap-allow-mixed",
		"msid", "msid-semantic", "ssrc", "ssrc-group", "rid", "simulcast", "identity",
	}
)

// hostPriority is that of the only ICE candidate (RFC 8445 §5.1.2.1).
const hostPriority = 126<<24 | 65535<<8 | 255

// rewrite returns SDP as a side is to see it. forms has the mode of each stream, and the
// profile, mid and DTLS role that the receiver uses or is offered.
func (g *leg) rewrite(d sdp.Description, to Direction, forms []media) []byte {
	terminates := slices.ContainsFunc(forms, func(m media) bool { return m.Mode == terminated })
	forwards := slices.ContainsFunc(forms, func(m media) bool { return m.Mode == forwarded || m.Mode == bypassed })
	out := g.rewriteLines(d.Lines, to, terminates && !forwards)
	if g.isWebRTC(to) {
		out = append(out, "a=ice-lite")
	}
	for i, s := range d.Sections {
		var form media
		if i < len(forms) {
			form = forms[i]
		}
		if form.Mode == bypassed {
			out = append(out, standalone(d, s)...)
			continue
		}
		fields := slices.Clone(s.Fields)
		if fields[1] = "0"; form.Mode.relayed() {
			fields[1] = strconv.Itoa(int(g.port(to, i)))
		}
		if form.Mode != forwarded {
			fields[2] = cmp.Or(form.Proto, fields[2])
		}
		out = append(out, "m="+strings.Join(fields, " "))
		lines := g.rewriteLines(s.Lines, to, form.Mode != forwarded)
		if form.Mode == terminated && (form.Suite != "" || g.Trunk != "") || g.Transcodes || g.HoldOnly {
			lines = slices.DeleteFunc(lines, namesSSRC) // the relay may send another
		}
		out = append(out, lines...)
		if g.isWebRTC(to) {
			out = append(out, "a=mid:"+cmp.Or(form.Mid, strconv.Itoa(i)))
		}
		if form.Mode == terminated {
			out = append(out, g.securityLines(to, i, form)...)
		}
	}
	return sdp.Join(out)
}

func (g *leg) rewriteLines(lines []string, to Direction, withoutKeys bool) []string {
	out := make([]string, 0, len(lines))
	for _, line := range lines {
		switch name, value := sdp.SplitLine(line); {
		case name == "c=":
			addr := g.advertised(to)
			if sdp.Address(value).IsUnspecified() && !g.isWebRTC(access) { // hold by RFC 2543
				if addr = netip.IPv4Unspecified(); g.Local[to].Is6() {
					addr = netip.IPv6Unspecified()
				}
			}
			out = append(out, "c="+sdp.Connection(addr))
		case slices.Contains(pathAttributes, name), name == "group" && strings.HasPrefix(value, "BUNDLE"):
		case withoutKeys && slices.Contains(keyAttributes, name):
		case g.isWebRTC(access) && slices.Contains(webRTCAttributes, name):
		case g.HoldOnly:
			out = append(out, line)
		default:
			out = append(out, withOrigin(withVersion(line, g.Renewals[to]), g.advertised(to)))
		}
	}
	return out
}

// standalone returns the lines of a section, with the session's c= line if it has none.
func standalone(d sdp.Description, s sdp.Section) []string {
	isConnection := func(line string) bool { return strings.HasPrefix(line, "c=") }
	out := append([]string{"m=" + strings.Join(s.Fields, " ")}, s.Lines...)
	i := slices.IndexFunc(d.Lines, isConnection)
	if i < 0 || slices.ContainsFunc(s.Lines, isConnection) {
		return out
	}
	if len(out) > 1 && strings.HasPrefix(out[1], "i=") {
		return slices.Insert(out, 2, d.Lines[i])
	}
	return slices.Insert(out, 1, d.Lines[i])
}

// securityLines returns the gateway's own SDES, or ICE and DTLS, attributes of a stream.
func (g *leg) securityLines(to Direction, index int, form media) []string {
	if !g.isWebRTC(to) {
		if form.Suite == "" {
			return nil
		}
		key := base64.StdEncoding.EncodeToString(g.sdesKey(to, index, form.Suite))
		return []string{fmt.Sprintf("a=crypto:%d %s inline:%s", form.CryptoTag, form.Suite, key)}
	}
	setup := "passive"
	switch form.Setup {
	case "actpass":
		setup = "actpass"
	case "passive":
		setup = "active"
	}
	ufrag, pwd := g.iceCredentials(index)
	return []string{
		"a=rtcp-mux", "a=ice-ufrag:" + ufrag, "a=ice-pwd:" + pwd, "a=fingerprint:" + g.Fingerprint, "a=setup:" + setup,
		fmt.Sprintf("a=candidate:1 1 UDP %d %s %d typ host", hostPriority, g.advertised(to), g.port(to, index)), "a=end-of-candidates",
	}
}

// withOrigin replaces the address of an o= line, from which some phones take the call's
// address family. It returns any other line unchanged.
func withOrigin(line string, addr netip.Addr) string {
	if origin, _, found := strings.Cut(line, " IN IP"); found && strings.HasPrefix(line, "o=") {
		return origin + " " + sdp.Connection(addr)
	}
	return line
}

// withVersion adds to the version of an o= line. It returns any other line unchanged.
func withVersion(line string, add uint64) string {
	if add == 0 || !strings.HasPrefix(line, "o=") {
		return line
	}
	fields := strings.Fields(line)
	if len(fields) > 2 {
		version, _ := strconv.ParseUint(fields[2], 10, 64) // 0 or the highest if malformed, which still changes
		fields[2] = strconv.FormatUint(version+add, 10)
	}
	return strings.Join(fields, " ")
}

// namesSSRC recognises the attributes of RFC 5576.
func namesSSRC(line string) bool {
	name, _ := sdp.SplitLine(line)
	return name == "ssrc" || name == "ssrc-group"
}
