package ipsec

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func entries(algorithms ...string) string {
	return "ipsec-3gpp;spi-c=300;spi-s=301;port-c=7000;port-s=7001;" +
		strings.Join(algorithms, ", IPSEC-3GPP; port-s=7001; port-c = 7000; spi-s=0000000301; spi-c=300; ")
}

func TestChoose(t *testing.T) {
	all := entries("alg=hmac-md5-96", "alg=hmac-sha-1-96;ealg=null", "alg=hmac-md5-96;ealg=aes-cbc", "alg=hmac-sha-1-96;ealg=des-ede3-cbc", "alg=HMAC-SHA-1-96;ealg=aes-cbc")
	for _, tt := range []struct{ name, client, mode, want string }{
		{"SHA-1 and AES come first", all, On, "300 301 7000 7001} hmac-sha-1-96 aes-cbc"},
		{"null can be preferred", all, PreferNull, "hmac-sha-1-96 null"},
		{"null is not required", entries("alg=hmac-md5-96;ealg=des-ede3-cbc"), PreferNull, "hmac-md5-96 des-ede3-cbc"},
		{"no ealg means null", "tls;q=0.2, sdes-srtp;mediasec, " + entries("alg=hmac-md5-96"), On, "hmac-md5-96 null"},
		{"other modes are skipped", entries("alg=hmac-md5-96;prot=ah", "alg=hmac-md5-96;mod=UDP-enc-tun", "alg=null;ealg=aes-gcm"), On, "no ipsec-3gpp"},
		{"a reserved SPI is named", strings.Replace(all, "300", "3", 1), On, `spi-c="3", which is not a number from 256`},
		{"a list is bounded", strings.Repeat(all+",", 13), On, "more than 64"},
	} {
		if got := fmt.Sprint(Choose(sipmsg.SplitElements(tt.client), tt.mode)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestSecurityVerifyIsComparedAsParameters(t *testing.T) {
	set := Set{PCSCF: Endpoint{SPIC: 4294967294, SPIS: 4294967295, PortC: 5103, PortS: 6100}, Alg: MD5, Ealg: Null}
	same := "ipsec-3gpp; alg=HMAC-MD5-96; port-s=6100; port-c=5103; spi-s=4294967295; spi-c=4294967294; q=0.100"
	for verify, want := range map[string]bool{
		same: true, "": false, same + ";ealg=aes-cbc": false, same + ", tls": false, strings.Replace(same, "295", "293", 1): false,
	} {
		if set.Verifies(sipmsg.SplitElements(verify)) != want {
			t.Errorf("%q: want %t", verify, want)
		}
	}
	if port := NextClientPort(sipmsg.SplitElements(same)); port != 5100 {
		t.Errorf("the client port after the last one is %d", port)
	}
}

func FuzzSecurityHeaders(f *testing.F) {
	f.Add(entries("alg=hmac-md5-96", `alg="x,y";q=NaN`))
	f.Add(";=;, İ;")
	f.Fuzz(func(t *testing.T, value string) {
		list := sipmsg.SplitElements(value)
		Hash(list)
		if port := NextClientPort(list); port < FirstClientPort || port >= FirstClientPort+ClientPorts {
			t.Errorf("client port %d", port)
		}
		if offer, err := Choose(list, On); err == nil {
			written := Set{PCSCF: offer.UE, Alg: offer.Alg, Ealg: offer.Ealg}.SecurityServer()
			if again, err := Choose(sipmsg.SplitElements(written), On); again != offer {
				t.Errorf("%v reads as %v, %v", offer, again, err)
			}
		}
	})
}
