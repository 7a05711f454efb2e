package secure

import (
	"bytes"
	"testing"
	"time"

	"bellwether/media/offer"
)

func TestASessionIsContinuedFromItsKeysAlone(t *testing.T) {
	ours, theirs := offer.NewCrypto(), offer.NewCrypto()
	plain := func(seq int) []byte {
		return []byte{0x80, 0, byte(seq >> 8), byte(seq), 0, 0, 0, 0, 0, 0, 0, 7, 'a', 'u', 'd', 'i', 'o'}
	}
	passes := func(from, to *Session, seq int) bool {
		return bytes.HasSuffix(to.Decrypt(from.Encrypt(plain(seq), time.Time{})), []byte("audio"))
	}
	var phone, first, successor Session
	phone.SetKeys(theirs, ours)
	first.SetKeys(ours, theirs)
	seq := 0
	for ; seq < 11<<16; seq += 1 << 12 { // four hours
		if !passes(&phone, &first, seq) || !passes(&first, &phone, seq) {
			t.Fatalf("packet %d is lost", seq)
		}
	}
	successor.SetKeys(offer.ParseCrypto(ours.String()), offer.ParseCrypto(theirs.String()))
	for i := range 20 {
		if !passes(&phone, &successor, seq+i) && i >= 5 || !passes(&successor, &phone, i) {
			t.Fatalf("packet %d after the failover is lost", i)
		}
	}
	if successor.Decrypt(plain(seq+20)) != nil {
		t.Error("plain RTP is accepted")
	}
}
