package ibcf

import (
	"slices"
	"testing"
)

func FuzzAddedCodecsFollowTheAgreedOnes(f *testing.F) {
	f.Add("v=0\r\nm=audio 4000 RTP/AVP 9 8\r\nm=video 0 RTP/AVP 96\r\n", g711)
	f.Add("v=0\r\nm=image 4000 udptl t38\r\n", "m=audio")
	f.Fuzz(func(t *testing.T, last, first string) {
		_, before := audioOf(last)
		_, after := audioOf(string(withCodecs([]byte(last), first)))
		if before != nil && after != nil && !slices.Equal(after.Fields[:len(before.Fields)], before.Fields) {
			t.Errorf("%q has become %q", before.Fields, after.Fields)
		}
	})
}
