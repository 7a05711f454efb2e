package secure

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/pion/srtp/v3"

	"bellwether/packaging/soak"
)

// link is a Sender and its peer. The test fails if a key stream hides two different payloads.
type link struct {
	t       *testing.T
	now     time.Time
	options Options
	sender  *Sender
	peer    *srtp.Context
	streams map[uint64]uint64 // payloads by key stream
	changes int
}

var key = Key{Profile: srtp.ProtectionProfileAes128CmHmacSha1_80, Master: bytes.Repeat([]byte{7}, 30)}

func newLink(t *testing.T) *link {
	l := &link{t: t, now: time.Unix(1e9, 0), streams: map[uint64]uint64{}}
	l.options = Options{Created: l.now.Unix(), Changed: func() { l.changes++ }}
	l.peer, _ = srtp.CreateContext(key.Master[:16], key.Master[16:], key.Profile)
	l.resume(State{Key: key})
	return l
}

func (l *link) resume(s State) {
	var err error
	if l.sender, err = NewSender(s, l.options, l.now); err != nil {
		l.t.Fatal(err)
	}
}

// encrypt takes 20 ms, and returns nil for a refused packet.
func (l *link) encrypt(kind byte, seq int, payload uint64) []byte {
	l.now = l.now.Add(20 * time.Millisecond)
	header := []byte{0x80, kind, byte(seq >> 8), byte(seq), 0, 0, 0, 1, 0, 0, 0, 1}
	b, err := l.sender.Encrypt(nil, binary.BigEndian.AppendUint64(header, payload), l.now)
	if err != nil {
		return nil
	}
	stream := binary.BigEndian.Uint64(b[12:]) ^ payload
	if old, used := l.streams[stream]; used && old != payload {
		l.t.Fatalf("packet %d of type %d reuses a key stream", seq, kind)
	}
	l.streams[stream] = payload
	return b
}

// send sends n packets in sequence, and checks that the peer decrypts at least want.
func (l *link) send(first, n, want int) {
	l.t.Helper()
	got := 0
	for i := range n {
		if _, err := l.peer.DecryptRTP(nil, l.encrypt(0, first+i, rand.Uint64()), nil); err == nil {
			got++
		}
	}
	if got < want {
		l.t.Fatalf("the peer decrypted %d of %d packets from %d, want %d", got, n, first, want)
	}
}

func TestASourceThatJumpsIsHeardAgainWithinTenPackets(t *testing.T) {
	l, random, seq := newLink(t), rand.New(rand.NewPCG(uint64(soak.Seed(t)), 0)), 0
	for range 500 {
		l.send(seq, 30, 20)
		seq += []int{0, 25, 40, -200, random.IntN(1 << 16)}[random.IntN(5)]
	}
}

func TestSendersContinueFromOneOldState(t *testing.T) {
	l := newLink(t)
	l.send(60_000, 1, 1)
	state := l.sender.State()
	for node := range 4 {
		l.send(60_100+2000*node, 1900, 1900)
		if l.encrypt(0, 60_000+2000*node, 0) != nil {
			t.Error("a late packet was encrypted")
		}
		l.resume(state)
	}
	l.send(59_990, 300, 299) // the source has restarted as well
}

func TestSRTCPIndexesAreNotReusedWithAnyStateOrAClockThatIsBehind(t *testing.T) {
	l := newLink(t)
	report := func() {
		for range 100 {
			if _, err := l.peer.DecryptRTCP(nil, l.encrypt(201, 4, rand.Uint64()), nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	state := l.sender.State()
	for _, s := range []State{{Key: key}, state, state} {
		report()
		l.resume(s)
	}
	state = l.sender.State()
	report()
	l.now = l.now.Add(-time.Hour)
	l.resume(state)
	report()
}

func TestOnlyAnIdenticalPacketIsRetransmitted(t *testing.T) {
	l := newLink(t)
	first := l.encrypt(0, 1, 1)
	l.send(3, 50, 50)
	l.send(2, 1, 1)
	if again, other := l.encrypt(0, 1, 1), l.encrypt(0, 1, 2); !bytes.Equal(again, first) || other != nil {
		t.Errorf("got % x and % x, want % x and nothing", again, other, first)
	}
}

func TestAPeerMayMissTheStartOfASourceThatWrapsAtOnce(t *testing.T) {
	l := newLink(t)
	l.encrypt(0, 65_535, 0)
	l.send(0, 10, 10)
}

func TestTheStateChangesRarely(t *testing.T) {
	l := newLink(t)
	l.send(0, 10_000, 10_000)
	if l.changes != 3 {
		t.Errorf("got %d changes, want one each for the key, the source and a checkpoint", l.changes)
	}
}

func TestSourcesAreBounded(t *testing.T) {
	l := newLink(t)
	r, _ := NewReceiver(State{Key: key}, Options{})
	for ssrc := range byte(MaxSources + 1) {
		packet := []byte{0: 0x80, 11: ssrc}
		_, err := l.sender.Encrypt(nil, packet, l.now)
		encrypted, _ := l.peer.EncryptRTP(nil, packet, nil)
		if received, want := r.Decrypt(encrypted) != nil, ssrc < MaxSources; received != want || (err == nil) != want {
			t.Errorf("source %d: received %v, sent with error %v", ssrc, received, err)
		}
	}
}
