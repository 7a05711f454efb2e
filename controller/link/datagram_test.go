package link

import (
	"bytes"
	"testing"
)

func TestADatagramShowsPlainSIPAndWhoSentIt(t *testing.T) {
	s := NewSeals("c", []byte("secret"))
	want := SIP{To: 7, From: 8, Epoch: 9, Raw: []byte("OPTIONS sip:a SIP/2.0\r\n\r\n")}
	sent := s.Append([]byte("before"), &want)
	if !bytes.HasPrefix(sent, append([]byte("before"), want.Raw...)) {
		t.Errorf("the message does not come first: %q", sent)
	}
	got, ok := s.Open(sent[len("before"):])
	if !ok || got.To != 7 || got.From != 8 || got.Epoch != 9 || !bytes.Equal(got.Raw, want.Raw) {
		t.Errorf("opened %+v, %v, want %+v", got, ok, want)
	}
}

// TestNobodySpeaksForAnEngine proves the check of who sent a message that took no
// link: whatever is changed, cut off or sealed with another key is not taken.
func TestNobodySpeaksForAnEngine(t *testing.T) {
	s := NewSeals("c", []byte("secret"))
	good := s.Append(nil, &SIP{To: 7, From: 8, Epoch: 9, Raw: []byte("OPTIONS sip:a SIP/2.0\r\n\r\n")})
	for i := range good {
		forged := bytes.Clone(good)
		forged[i] ^= 1
		if _, ok := s.Open(forged); ok {
			t.Errorf("taken with byte %d changed", i)
		}
		if _, ok := s.Open(good[i+1:]); ok {
			t.Errorf("taken without its first %d bytes", i+1)
		}
	}
	if _, ok := NewSeals("d", []byte("secret")).Open(good); ok {
		t.Error("taken from another cluster")
	}
	if _, ok := NewSeals("c", []byte("guessed")).Open(good); ok {
		t.Error("taken with another secret")
	}
	for _, f := range []SIP{{From: 8, Raw: []byte("x")}, {To: 7, Raw: []byte("x")}, {To: 7, From: 8}} {
		if _, ok := s.Open(s.Append(nil, &f)); ok {
			t.Errorf("taken: %+v", f)
		}
	}
}

func FuzzDatagram(f *testing.F) {
	s := NewSeals("c", []byte("secret"))
	f.Add(s.Append(nil, &SIP{To: 7, From: 8, Epoch: 9, Raw: []byte("OPTIONS sip:a SIP/2.0\r\n\r\n")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, ok := s.Open(b); ok && !bytes.Equal(s.Append(nil, &m), b) {
			t.Errorf("opened what nobody sealed: %x", b)
		}
	})
}
