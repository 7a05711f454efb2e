//go:build integration || soak

package packet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"bellwether/cscf/ipsec"
)

func TestTsharkDecryptsEveryPair(t *testing.T) {
	const rawIP = 101
	capture, _ := binary.Append(nil, be, []uint32{0xa1b2c3d4, 2<<16 | 4, 0, 0, 1 << 16, rawIP})
	args := strings.Fields(`-n -r - -o esp.enable_encryption_decode:TRUE -o esp.enable_authentication_check:TRUE -o udp.check_checksum:TRUE
		-o ip.check_checksum:TRUE -d udp.port==5100,sip -T fields -e esp.icv_good -e udp.checksum.status -e sip.Call-ID -e _ws.expert`)
	want, spi := "", uint32(256)
	for _, s := range allPairs() {
		encryption := map[ipsec.Encryption]string{
			ipsec.AES:       fmt.Sprintf(`"AES-CBC [RFC3602]","0x%x"`, s.CK),
			ipsec.TripleDES: fmt.Sprintf(`"TripleDES-CBC [RFC2451]","0x%x%x"`, s.CK, s.CK[:8]),
			ipsec.Null:      `"NULL",""`,
		}[s.Ealg]
		integrity := map[ipsec.Integrity]string{
			ipsec.SHA1: fmt.Sprintf(`"HMAC-SHA-1-96 [RFC2404]","0x%x00000000"`, s.IK),
			ipsec.MD5:  fmt.Sprintf(`"HMAC-MD5-96 [RFC2403]","0x%x"`, s.IK),
		}[s.Alg]
		for family, text := range map[string]string{"IPv4": "192.0.2.1:5100", "IPv6": "[2001:db8::1]:5100"} {
			from := netip.MustParseAddrPort(text)
			to := netip.AddrPortFrom(from.Addr().Next(), 7001)
			spi++
			args = append(args, "-o", fmt.Sprintf(`uat:esp_sa:"%s","*","*","0x%08x",%s,%s`, family, spi, encryption, integrity))
			for n := range 16 { // every length of padding
				id := fmt.Sprint(spi, strings.Repeat("x", n))
				message := "OPTIONS sip:ims.test SIP/2.0\r\nCall-ID: " + id + "\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
				sealed := keysOf(t, s).Seal(nil, Header{spi, uint32(n + 1)}, UDP, AppendUDP(nil, from, to, []byte(message)))
				frame := IP{from.Addr(), to.Addr(), ESP, sealed}.Append(nil)
				capture, _ = binary.Append(capture, be, []uint32{0, 0, uint32(len(frame)), uint32(len(frame))})
				capture = append(capture, frame...)
				want += "1\t1\t" + id + "\t\n"
			}
		}
	}
	var stderr bytes.Buffer
	tshark := exec.Command("tshark", args...)
	tshark.Stdin, tshark.Stderr = bytes.NewReader(capture), &stderr
	out, err := tshark.Output()
	if got := strings.ReplaceAll(string(out), "True", "1"); err != nil || got != want { // versions differ
		t.Errorf("%v: %s\nwant good ICVs and checksums, each Call-ID, and no expert's note; got\n%s", err, &stderr, got)
	}
}
