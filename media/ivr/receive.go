package ivr

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pion/rtp"

	"bellwether/cscf/sipmsg"
	"bellwether/media/dialog"
	"bellwether/media/g711"
)

// relatchTimeout is how long a latched source must be silent before another port of its
// address replaces it.
const relatchTimeout = 2 * time.Second

var sharedSpace = netip.MustParsePrefix("100.64.0.0/10") // RFC 6598

// latch decides which source is the caller (RFC 4961, RFC 7362). The signalled address
// always wins. Another IP address is accepted once, and only for a private one in SDP.
type latch struct {
	signalled, source netip.AddrPort
	heard             time.Time
}

func (l *latch) accept(from netip.AddrPort, now time.Time) bool {
	var ok bool
	switch signalled := l.signalled.Addr(); {
	case from == l.signalled || from == l.source:
		ok = true
	case l.source == l.signalled:
	case from.Addr() == l.source.Addr():
		ok = now.Sub(l.heard) >= relatchTimeout
	default:
		ok = from.Addr() == signalled || !l.source.IsValid() && (signalled.IsPrivate() || sharedSpace.Contains(signalled))
	}
	if ok {
		l.source, l.heard = from, now
	}
	return ok
}

const (
	reorderWindow = g711.Rate / 5  // samples that wait for late packets
	maxSkew       = g711.Rate      // a larger step of the timestamps is a discontinuity
	maxUnread     = 30 * g711.Rate // samples
)

// tape orders received audio by its timestamps, with silence for what was lost or not sent.
type tape struct {
	began time.Time
	audio []byte
	read  int // samples before audio

	anchored   bool
	ssrc, zero uint32 // zero is the timestamp of the first sample
}

func (t *tape) write(ssrc, timestamp uint32, audio []byte, now time.Time) {
	end := t.read + len(t.audio)
	due := max(end, int(now.Sub(t.began).Seconds()*g711.Rate)-len(audio))
	at := int(int32(timestamp - t.zero))
	if !t.anchored || ssrc != t.ssrc || at < end-maxSkew || at > due+maxSkew {
		at, t.anchored, t.ssrc, t.zero = due, true, ssrc, timestamp-uint32(due)
	}
	if at -= t.read; at < 0 || at+len(audio) > maxUnread {
		return
	}
	if gap := at + len(audio) - len(t.audio); gap > 0 {
		t.audio = append(t.audio, bytes.Repeat([]byte{g711.PCMU.Silence()}, gap)...)
	}
	copy(t.audio[at:], audio)
}

// take removes and returns all but the last keep samples.
func (t *tape) take(keep int) []byte {
	n := max(0, len(t.audio)-keep)
	audio := t.audio[:n:n]
	t.audio, t.read = t.audio[n:], t.read+n
	return audio
}

// events reduces the packets of each RFC 4733 event to one key, at the first that arrives.
type events struct {
	recent [4]event // the latest first
	ended  bool     // the latest
}

type event struct {
	ssrc, timestamp uint32
	key             byte
}

func (r *events) receive(p *rtp.Packet) byte {
	if len(p.Payload) < 4 || int(p.Payload[0]) >= len(AnyKey) {
		return NoKey
	}
	e, end, latest := event{p.SSRC, p.Timestamp, AnyKey[p.Payload[0]]}, p.Payload[1]&0x80 != 0, r.recent[0]
	// A sender without audio may use one timestamp for all its events.
	if again := p.Marker && !end && r.ended && e.timestamp == latest.timestamp; !again && slices.Contains(r.recent[:], e) {
		r.ended = r.ended || end && e == latest
		return NoKey
	}
	segment := !r.ended && e.key == latest.key && e.timestamp-latest.timestamp == 0xffff // RFC 4733 §2.5.1.3
	copy(r.recent[1:], r.recent[:])
	if r.recent[0], r.ended = e, end; segment {
		return NoKey
	}
	return e.key
}

// infoKey returns the key in an INFO request. It reports false for a body of another type.
func infoKey(m *sipmsg.Message) (byte, bool) {
	signal := ""
	switch dialog.ContentType(m) {
	case "application/dtmf":
		signal = string(m.Body())
	case "application/dtmf-relay":
		for line := range strings.Lines(string(m.Body())) {
			if name, value, _ := strings.Cut(line, "="); strings.EqualFold(strings.TrimSpace(name), "signal") {
				signal = value
			}
		}
	default:
		return NoKey, len(m.Body()) == 0
	}
	signal = strings.TrimSpace(signal)
	if n, err := strconv.ParseUint(signal, 10, 8); err == nil && int(n) < len(AnyKey) {
		return AnyKey[n], true
	}
	if signal == "*" || signal == "#" {
		return signal[0], true
	}
	return NoKey, true
}
