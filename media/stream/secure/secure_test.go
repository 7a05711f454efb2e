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
	stored  State
	down    bool // nothing is stored
}

var key = Key{Profile: srtp.ProtectionProfileAes128CmHmacSha1_80, Master: bytes.Repeat([]byte{7}, 30)}

func newLink(t *testing.T) *link {
	l := &link{t: t, now: time.Unix(1e9, 0), streams: map[uint64]uint64{}}
	l.options = Options{Created: l.now.Unix(), Changed: func() { l.changes++ }, Reserve: 2048}
	l.peer, _ = srtp.CreateContext(key.Master[:16], key.Master[16:], key.Profile)
	l.resume(State{Key: key})
	return l
}

func (l *link) resume(s State) {
	var err error
	if l.sender, err = NewSender(s, l.options, l.now); err != nil {
		l.t.Fatal(err)
	}
	l.options.Inherited = true
}

// encrypt takes 20 ms, and returns nil for a refused packet.
func (l *link) encrypt(kind byte, seq int, payload uint64) []byte {
	l.now = l.now.Add(20 * time.Millisecond)
	if !l.down {
		l.stored = l.sender.State()
		l.sender.Stored(l.stored)
	}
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
	l.down = true
	for range 4 {
		l.send(60_100, 1900, 1800) // all but those within storeTimeout
		l.resume(l.stored)
	}
}

func TestASourceMayStepBackDuringAFailover(t *testing.T) {
	l := newLink(t)
	for range 50 {
		l.send(1000, 100, 100)
		l.down = true
		l.send(1100, 500, 500)
		l.resume(l.stored)
		l.down = false
		l.send(1200, 100, 100)
		l.resume(l.stored)
	}
	if s := l.stored.Sources; len(s) != 1 || s[0].SSRC != 1 {
		t.Errorf("got the sources %v, want SSRC 1", s)
	}
}

func TestNoIndexRepeatsWhateverSourceStoreAndClockDo(t *testing.T) {
	random := rand.New(rand.NewPCG(uint64(soak.Seed(t)), 0))
	for range 10 {
		l, seq := newLink(t), 0
		l.stored = State{Key: key}
		for range 30 {
			l.down = random.IntN(2) == 0
			for range random.IntN(300) {
				seq += []int{1, 1, 1, 30}[random.IntN(4)]
				l.encrypt(0, seq, rand.Uint64())
				l.encrypt(201, 4, rand.Uint64())
			}
			seq += []int{0, -50, -1000, random.IntN(1 << 16)}[random.IntN(4)]
			if old := *l; random.IntN(2) == 0 {
				l.now = l.now.Add(time.Duration(random.IntN(21)-10) * time.Second)
				l.resume(l.stored)
				old.down = true
				old.send(seq, 50, 0) // a node that was frozen
			}
		}
	}
}

func TestSoundOutlastsTheStoreAndManyFailoversOnHold(t *testing.T) {
	l := newLink(t)
	l.send(0, 10, 10)
	l.down = true
	l.send(10, 7000, 7000)
	l.down = false
	l.send(7010, 10, 10)
	for range 20 {
		l.resume(l.sender.State())
	}
	l.send(7020, 10, 10)
}

func TestSRTCPIndexesAreNotReusedWithAnyStateOrAClockThatIsBehind(t *testing.T) {
	l := newLink(t)
	report := func() {
		l.send(0, 1, 1)
		for range 100 {
			if _, err := l.peer.DecryptRTCP(nil, l.encrypt(201, 4, rand.Uint64()), nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	report()
	l.now = l.now.Add(-time.Hour)
	l.resume(State{Key: key})
	for range 3 {
		report()
		l.resume(l.stored)
	}
}

func TestAStateWithoutReservationsContinues(t *testing.T) {
	l := newLink(t)
	l.send(0, 9000, 9000)
	l.resume(State{Key: key, Control: 2 * checkpoint, Sources: []Source{{SSRC: 1}}})
	l.send(100, 10, 10)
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
	if l.changes != 13 {
		t.Errorf("got %d changes, want one each for the key, the source, a checkpoint and ten reservations", l.changes)
	}
}

func TestAnyNumberOfSourcesPassesInBoundedMemory(t *testing.T) {
	l := newLink(t)
	r, _ := NewReceiver(State{Key: key}, Options{})
	sent := map[[2]uint32]bool{}
	var before []byte
	for ssrc := range uint32(600) {
		packet := binary.BigEndian.AppendUint32([]byte{0: 0x80, 7: 0}, ssrc)
		b, _ := l.sender.Encrypt(nil, packet, l.now)
		if _, err := l.peer.DecryptRTP(nil, b, nil); err != nil {
			t.Fatalf("source %d: %v", ssrc, err)
		}
		sent[[2]uint32{binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[8:])}] = true
		encrypted, _ := l.peer.EncryptRTP(nil, packet, nil)
		if r.Decrypt(bytes.Clone(encrypted)) == nil || r.Decrypt(before) != nil {
			t.Fatalf("source %d is refused, or a replay of the one before passes", ssrc)
		}
		before = encrypted
	}
	if got, want := [...]int{len(sent), len(l.sender.sources), len(r.State().Sources), len(r.sources)}, [...]int{600, MaxSources, MaxSources, maxRemembered}; got != want {
		t.Errorf("indexes, and sources sent, stored and remembered: got %v, want %v", got, want)
	}
}

func TestANewKeyWorksWithTheOldRolloverCounterOrZero(t *testing.T) {
	for suite, profile := range Suites {
		n, _ := profile.KeyLen()
		salt, _ := profile.SaltLen()
		unused, master := bytes.Repeat([]byte{1}, n+salt), bytes.Repeat([]byte{2}, n+salt)
		next := Key{profile, unused, []IdentifiedKey{{[]byte{0, 1}, unused}, {[]byte{0, 2}, master}}}
		old := State{Key: key, Sources: []Source{{SSRC: 1, Index: 5<<16 + 9}}}.WithKey(Key{Profile: profile, Master: master})
		for _, counter := range []uint32{0, 1, 4, 5, 6} {
			for _, ssrc := range []byte{1, 2} {
				r, _ := NewReceiver(old.WithKey(next), Options{})
				peer, _ := srtp.CreateContext(master[:n], master[n:], profile, srtp.MasterKeyIndicator([]byte{0, 2}))
				peer.SetROC(uint32(ssrc), counter)
				for seq := range byte(3) {
					report, packet := []byte{0x80, 201, 0, 1, 7: ssrc}, []byte{0: 0x80, 3: seq, 11: ssrc, 20: 7}
					first, _ := peer.EncryptRTCP(nil, report, nil)
					second, _ := peer.EncryptRTP(nil, packet, nil)
					if !bytes.Equal(r.Decrypt(bytes.Clone(first)), report) || !bytes.Equal(r.Decrypt(bytes.Clone(second)), packet) || r.Decrypt(first) != nil || r.Decrypt(second) != nil {
						t.Fatalf("%s, counter %d, SSRC %d: packet %d does not pass exactly once", suite, counter, ssrc, seq)
					}
				}
			}
		}
	}
}
