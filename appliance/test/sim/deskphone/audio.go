package deskphone

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec"
)

const (
	keySize    = 30
	frame      = chain.Rate / 50 // samples
	loopFrames = 250
	leadFrames = 25 // in which an encoder settles, so that the loop has no seam
	keyFrames  = 5  // of a key, without the retransmissions of its end
)

// audio is a line's stream.
type audio struct {
	socket machine.UDPConn
	port   uint16
	ssrc   uint32
	key    []byte

	own, remote  description
	local        []byte // own, as it was sent
	version      int
	wasConfirmed bool // when remote arrived

	codec       format
	sends       bool
	destination netip.AddrPort
	waits       bool // for a packet
	in, out     *srtp.Context
	header      rtp.Header
	frames      int
	pressed     []byte // the payload of a key
	keyStart    uint32
	stopped     bool

	listening bool
	heard     []rtp.Packet
}

func (l *line) openAudio() {
	l.nextPort += 4
	l.port, l.key = l.nextPort, []byte((rand.Text() + rand.Text())[:keySize])
	l.ssrc = binary.BigEndian.Uint32(l.key)
	l.header = rtp.Header{Version: 2, SSRC: l.ssrc, SequenceNumber: uint16(l.ssrc >> 8), Timestamp: l.ssrc}
	l.out = newContext(l.key)
	var err error
	l.socket, err = l.listen(l.port, l.receiveRTP)
	if err != nil {
		l.complain("open an RTP port: %v", err)
		return
	}
	go func() {
		for running := true; running; time.Sleep(codec.FrameTime) {
			running = false
			l.locked(func() { running = l.speak() })
		}
	}()
}

func (a *audio) close() {
	if a.stopped = true; a.socket != nil {
		_ = a.socket.Close() // it may be closed
	}
}

func newContext(key []byte) *srtp.Context {
	c, _ := srtp.CreateContext(key[:16], key[16:], srtp.ProtectionProfileAes128CmHmacSha1_80, srtp.SRTPReplayProtection(64)) // the sizes are right
	return c
}

// negotiated applies the peer's description. The provider sends to its address until a packet has come from another.
func (l *line) negotiated(remote description, c format) {
	if l.habits.Has("srtp") && !bytes.Equal(remote.key, l.remote.key) {
		l.in = newContext(remote.key)
	}
	l.remote, l.codec, l.destination, l.waits = remote, c, remote.addr, l.habits.Has("waits")
	l.sends = l.own.sends() && remote.receives() && !remote.addr.Addr().IsUnspecified()
}

var loops sync.Map // of func() [][]byte, by source and codec

// loop returns the frames of a source's tone, or for "" of silence.
func loop(source, name string) [][]byte {
	encode, _ := loops.LoadOrStore([2]string{source, name}, sync.OnceValue(func() (frames [][]byte) {
		pcm := make([]int16, (leadFrames+loopFrames)*frame)
		if source != "" {
			pcm = chain.Tone(source, len(pcm))
		}
		encoder, _ := codec.NewEncoder(rtpName(name), chain.Rate) // each of formats has one
		for samples := range slices.Chunk(pcm, frame) {
			payload, _ := encoder.Encode(nil, samples) // else the tone is not heard
			frames = append(frames, payload)
		}
		return frames[leadFrames:]
	}))
	return encode.(func() [][]byte)()
}

func rtpName(name string) string {
	if name == "opus" {
		return name
	}
	return strings.ToUpper(name)
}

// speak sends a frame, and reports whether the stream goes on. A line that holds or is being
// transferred sends nothing, and one that rings only early media.
func (l *line) speak() bool {
	l.header.Timestamp += uint32(l.codec.clock / 50)
	source := cmp.Or(l.cfg.Tone, l.name)
	if l.state == ringing {
		source = ""
	}
	if l.stopped || !l.sends || l.waits || l.onHold() || l.referred != nil || l.state == ringing && !l.habits.Has("early-media") {
		return !l.stopped
	}
	l.header.SequenceNumber++
	l.frames++
	packet := rtp.Packet{Header: l.header, Payload: loop(source, l.codec.name)[l.frames%loopFrames]}
	packet.PayloadType = uint8(l.codec.pt)
	if l.pressed != nil {
		l.keyPacket(&packet)
	}
	data, _ := packet.Marshal() // it has no extension
	if l.habits.Has("srtp") {
		data, _ = l.out.EncryptRTP(nil, data, nil) // it is RTP
	}
	_, _ = l.socket.WriteToUDPAddrPort(data, l.destination) // else the tone is not heard
	return true
}

func (l *line) eventFormat() (format, bool) {
	i := slices.IndexFunc(l.remote.formats, func(f format) bool { return f.name == events && f.clock == l.codec.clock })
	return l.remote.formats[max(i, 0)], i >= 0
}

func (l *line) press(key string) {
	if _, ok := l.eventFormat(); ok && !l.habits.Has("keys=info") {
		l.pressed, l.keyStart = []byte{key[0] - '0', 10}, l.header.Timestamp+uint32(l.codec.clock/50)
		return
	}
	request := l.nextRequest(&l.dialog, "INFO")
	request.SetBody("application/dtmf-relay", []byte("Signal="+key+"\r\nDuration=100\r\n"))
	l.send(&l.dialog, request, func(_, _ *sipmsg.Message) {})
}

// keyPacket turns a packet into one of a telephone event (RFC 4733).
func (l *line) keyPacket(packet *rtp.Packet) {
	f, _ := l.eventFormat()
	step := uint32(l.codec.clock / 50)
	n := (packet.Timestamp-l.keyStart)/step + 1
	packet.PayloadType, packet.Timestamp, packet.Marker = uint8(f.pt), l.keyStart, n == 1
	packet.Payload = binary.BigEndian.AppendUint16(slices.Clone(l.pressed), uint16(min(n, keyFrames)*step))
	if n >= keyFrames {
		packet.Payload[1] |= 0x80
	}
	if n >= keyFrames+2 {
		l.pressed = nil
	}
}

func (l *line) receiveRTP(data []byte, from netip.AddrPort) {
	if l.waits = false; l.isProvider() {
		l.destination = from
	}
	if l.in != nil {
		data, _ = l.in.DecryptRTP(nil, data, nil) // nil is no packet
	}
	if !l.listening || !l.own.receives() || !l.remote.sends() {
		return
	}
	var packet rtp.Packet
	if err := packet.Unmarshal(data); err == nil {
		l.heard = append(l.heard, packet)
	}
}

// hasTwoSenders reports whether the SSRC has changed more often than a new sender and reordering explain.
func (l *line) hasTwoSenders() bool {
	const mostChanges = 3
	runs := slices.CompactFunc(slices.Clone(l.heard), func(a, b rtp.Packet) bool { return a.SSRC == b.SSRC })
	return len(runs) > mostChanges+1
}

// decode returns what has been heard in the codecs of the line's own description.
func (l *line) decode() (pcm []int16) {
	decoders := map[int]codec.Decoder{}
	for _, f := range l.own.formats {
		if f.name != events {
			decoders[f.pt], _ = codec.NewDecoder(rtpName(f.name), chain.Rate) // each of formats has one
		}
	}
	for i, packet := range l.heard {
		duplicate := slices.ContainsFunc(l.heard[:i], func(p rtp.Packet) bool { return p.SSRC == packet.SSRC && p.SequenceNumber == packet.SequenceNumber })
		if d := decoders[int(packet.PayloadType)]; d != nil && !duplicate {
			pcm, _ = d.Decode(pcm, packet.Payload) // else the tone is not heard
		}
	}
	return pcm
}
