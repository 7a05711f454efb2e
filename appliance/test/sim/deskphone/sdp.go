package deskphone

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

const events = "telephone-event"

type format struct {
	pt    int
	name  string // in lower case
	clock int
}

var formats = []format{{0, "pcmu", 8000}, {8, "pcma", 8000}, {9, "g722", 8000}, {111, "opus", 48000}, {101, events, 8000}, {102, events, 48000}}

// description is an SDP. Only its first audio stream is used.
type description struct {
	origin    string
	media     []string // each m= line without its port; "" for that stream
	addr      netip.AddrPort
	profile   string
	formats   []format
	direction string
	key       []byte
	keyTag    string
}

func (d description) sends() bool    { return d.direction == "sendrecv" || d.direction == "sendonly" }
func (d description) receives() bool { return d.direction == "sendrecv" || d.direction == "recvonly" }

func parse(body []byte) (d description) {
	var host, port string
	inAudio := false
	d.direction = "sendrecv"
	for text := range strings.Lines(string(body)) {
		text = strings.TrimSpace(text)
		words := strings.Fields(text)
		switch {
		case strings.HasPrefix(text, "o="):
			d.origin = text
		case strings.HasPrefix(text, "m=") && len(words) > 3:
			inAudio = words[0] == "m=audio" && d.profile == ""
			if !inAudio {
				d.media = append(d.media, words[0]+" 0 "+words[2]+" "+words[3])
				continue
			}
			d.media, port, d.profile = append(d.media, ""), words[1], words[2]
			for _, word := range words[3:] {
				f := format{clock: 8000}
				f.pt, _ = strconv.Atoi(word) // else it has no name
				f.name = map[string]string{"0": "pcmu", "8": "pcma", "9": "g722"}[word]
				d.formats = append(d.formats, f)
			}
		case len(d.media) > 0 && !inAudio:
		case strings.HasPrefix(text, "c=") && len(words) == 3:
			host = words[2]
		default:
			d.attribute(text)
		}
	}
	d.addr, _ = netip.ParseAddrPort(host + ":" + port) // else nothing is sent
	return d
}

func (d *description) attribute(text string) {
	name, value, _ := strings.Cut(strings.TrimPrefix(text, "a="), ":")
	switch words := strings.Fields(value); {
	case slices.Contains([]string{"sendrecv", "sendonly", "recvonly", "inactive"}, name):
		d.direction = name
	case name == "rtpmap" && len(words) == 2:
		encoding := append(strings.Split(strings.ToLower(words[1]), "/"), "")
		for i := range d.formats {
			if f := &d.formats[i]; strconv.Itoa(f.pt) == words[0] {
				f.name = encoding[0]
				f.clock, _ = strconv.Atoi(encoding[1]) // else it matches nothing
			}
		}
	case name == "crypto" && len(words) > 2 && words[1] == "AES_CM_128_HMAC_SHA1_80" && d.key == nil:
		inline, _, _ := strings.Cut(strings.TrimPrefix(words[2], "inline:"), "|")
		d.key, _ = base64.StdEncoding.DecodeString(inline) // else it is refused
		d.keyTag = words[0]
	}
}

func (l *line) profile() string {
	if l.habits.Has("srtp") {
		return "RTP/SAVP"
	}
	return "RTP/AVP"
}

func (l *line) codecs() []string { return l.habits.List("codecs", "pcma", "pcmu") }

// common returns the codecs of a description that the line has, and none if it cannot use the stream.
func (l *line) common(d description) []format {
	if d.profile != l.profile() || d.addr.Port() == 0 || l.habits.Has("srtp") && len(d.key) != keySize {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.formats), func(f format) bool { return !slices.Contains(l.codecs(), f.name) })
}

// offer has all of the line's codecs. One that has been negotiated keeps its payload type.
func (l *line) offer() []byte {
	d := description{media: l.own.media, direction: "sendrecv", keyTag: "1"}
	if d.media == nil {
		d.media = []string{""}
		if l.habits.Has("video") {
			d.media = append(d.media, fmt.Sprintf("m=video %d %s 97\r\na=rtpmap:97 H264/90000", l.port+2, l.profile()))
		}
	}
	if l.held {
		d.direction = cmp.Or(l.habits.Value("hold"), "sendonly")
	}
	for _, name := range append(l.codecs(), events) {
		for _, f := range formats {
			if f.name != name || f.clock == 48000 && !slices.Contains(l.codecs(), "opus") {
				continue
			}
			if i := slices.IndexFunc(l.own.formats, func(o format) bool { return o.name == f.name && o.clock == f.clock }); i >= 0 {
				f = l.own.formats[i]
			} else if slices.ContainsFunc(l.own.formats, func(o format) bool { return o.pt == f.pt }) {
				f.pt += 10
			}
			d.formats = append(d.formats, f)
		}
	}
	return l.describe(d)
}

// answerTo takes an offer, and returns the answer; nil if it is refused. A phone answers with one codec.
func (l *line) answerTo(m *sipmsg.Message) []byte {
	offer := l.read(m)
	codecs := l.common(offer)
	if len(offer.media) < len(l.own.media) {
		l.complain("is offered %d m= lines after %d", len(offer.media), len(l.own.media))
		return nil
	}
	if len(codecs) == 0 {
		return nil
	}
	if !l.isProvider() {
		codecs = codecs[:1]
	}
	d := description{media: offer.media, formats: codecs, keyTag: offer.keyTag}
	if i := slices.IndexFunc(offer.formats, func(f format) bool { return f.name == events && f.clock == codecs[0].clock }); i >= 0 {
		d.formats = append(d.formats, offer.formats[i])
	}
	sends, receives := offer.receives() && (!l.held || !l.habits.Has("hold=inactive")), offer.sends() && !l.held
	d.direction = map[[2]bool]string{{true, true}: "sendrecv", {true, false}: "sendonly", {false, true}: "recvonly", {false, false}: "inactive"}[[2]bool{sends, receives}]
	answer := l.describe(d)
	l.negotiated(offer, codecs[0])
	return answer
}

// takeAnswer reports whether the answer to the line's offer can be used.
func (l *line) takeAnswer(m *sipmsg.Message) bool {
	if len(m.Body()) == 0 && l.remote.origin != "" && m.Status() != 0 && l.outgoing && len(l.acks) <= 1 {
		return true // a provisional response has had it
	}
	answer := l.read(m)
	codecs := l.common(answer)
	if len(codecs) == 0 || len(answer.media) != len(l.own.media) {
		l.complain("gets an answer that does not match its offer:\n%s", m.Body())
		return false
	}
	l.negotiated(answer, codecs[0])
	return true
}

// read returns a message's description. Within a dialog, one with the last one's origin counts as that (RFC 3264 §8).
func (l *line) read(m *sipmsg.Message) description {
	d := parse(m.Body())
	if l.isProvider() && l.state == confirmed && l.wasConfirmed && d.origin == l.remote.origin {
		return l.remote
	}
	l.wasConfirmed = l.state == confirmed
	return d
}

func (l *line) describe(d description) []byte {
	addr := l.cfg.Local
	if l.habits.Has("nat=stun") && l.cfg.Router.IsValid() {
		addr = l.cfg.Router
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "s=-\r\nc=IN IP4 %s\r\nt=0 0\r\n", addr)
	for _, other := range d.media {
		if other != "" {
			b.WriteString(other + "\r\n")
			continue
		}
		fmt.Fprintf(&b, "m=audio %d %s", l.port, l.profile())
		for _, f := range d.formats {
			fmt.Fprint(&b, " ", f.pt)
		}
		b.WriteString("\r\n")
		for _, f := range d.formats {
			encoding := map[string]string{"opus": "opus/48000/2", events: fmt.Sprint(events, "/", f.clock)}[f.name]
			fmt.Fprintf(&b, "a=rtpmap:%d %s\r\n", f.pt, cmp.Or(encoding, strings.ToUpper(f.name)+"/8000"))
		}
		if l.habits.Has("srtp") {
			fmt.Fprintf(&b, "a=crypto:%s AES_CM_128_HMAC_SHA1_80 inline:%s\r\n", d.keyTag, base64.StdEncoding.EncodeToString(l.key))
		}
		fmt.Fprintf(&b, "a=ptime:20\r\na=%s\r\n", d.direction)
	}
	if !bytes.HasSuffix(l.local, b.Bytes()) {
		l.version++
	}
	l.own, l.local = d, fmt.Appendf(nil, "v=0\r\no=- %d %d IN IP4 %s\r\n%s", l.ssrc, l.version, addr, b.Bytes())
	return l.local
}
