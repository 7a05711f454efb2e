package scscf

import (
	"testing"
	"time"
)

// Whatever URI a phone writes, nothing panics, and no target opens but the one
// that was sealed.
func FuzzTransferURI(f *testing.F) {
	sealer, now := newTargetSealer([]byte("0123456789abcdef")), time.Unix(1e9, 0)
	genuine := target{party{Binding: 7, Public: true}, "sip:carol@ims.test"}
	uri := withTarget("sip:carol@ims.test", sealer.seal(genuine, now))
	if got, ok := sealer.open(uri, now); !ok || got != genuine {
		f.Fatalf("open(%s) = %+v, %v, want %+v", uri, got, ok, genuine)
	}
	f.Add(uri + "?Replaces=c%40h%3Bto-tag%3Dt%3Bfrom-tag%3Df&Require=replaces")
	f.Add("sip:a@b;gr=;gr=aa?replaces=%zz&Replaces=;;")
	f.Fuzz(func(t *testing.T, uri string) {
		if got, ok := sealer.open(uri, now); ok && got != genuine {
			t.Errorf("open(%q) = %+v, which was not sealed", uri, got)
		}
	})
}
