package alg

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/media/relay/session"
)

func TestCryptoAttributes(t *testing.T) {
	for name, c := range map[string][2]string{ // what follows the lifetime, and the MKIs or the refusal
		"an MKI":                     {"|258:4", "[00000102]"},
		"two keys":                   {"|1:1;inline:" + key + "|2:1", "[01 02]"},
		"harmless parameters":        {" WSH=128 KDR=0 FEC_ORDER=FEC_SRTP -x=1", "[]"},
		"a later one without an MKI": {"|1:1\r\n" + crypto, "[]"},
		"no encryption":              {" UNENCRYPTED_SRTP", "488"},
		"a key derivation rate":      {" KDR=10", "488"},
		"an MKI beyond its length":   {"|256:1", "488"},
		"two keys with one MKI":      {"|1:1;inline:" + key + "|1:1", "488"},
		"two keys without an MKI":    {";inline:" + key, "488"},
	} {
		run(t, name, func(w *world) {
			w.edge.Trunk, w.edge.SDES = "provider", true
			got := fmt.Sprint(w.invite("call", near(srtp+c[0])))
			if got == "0" {
				var all [][]byte
				for _, k := range w.stream(0).Access.SDES.RemoteKeys {
					all = append(all, k.MKI)
				}
				got = fmt.Sprintf("%x", all)
			}
			w.equal(got, c[1])
		})
	}
}

func FuzzReadCrypto(f *testing.F) {
	f.Add(strings.TrimPrefix(crypto, "a=crypto:") + "|1:4;inline:" + key + "|2:4 WSH=64")
	f.Fuzz(func(t *testing.T, value string) {
		var m media
		if m.readCrypto(value); len(m.Key) != session.KeyLength(m.Suite) || len(m.Keys) > 16 {
			t.Errorf("got a key of %d bytes for %q, and %d with an MKI", len(m.Key), m.Suite, len(m.Keys))
		}
	})
}
