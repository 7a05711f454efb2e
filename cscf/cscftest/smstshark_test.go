//go:build integration || soak

package cscftest_test

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service/sms"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
	"bellwether/tui/export"
)

func TestTsharkDecodesOurSMS(t *testing.T) {
	const alphabet = "@£$¥èéùìòÇØøÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./09:;<=>?¡AZÄÖÑÜ§¿azäöñüà^{}[~]|€"
	var trace api.Trace
	withTexters(t, "each kind of body", func(t *testing.T, c *ims, alice, bob *texter) {
		var mu sync.Mutex
		c.Watch(func(m *sipmsg.Message) {
			mu.Lock()
			defer mu.Unlock()
			if sms.IsRelay(m) && pdu.FromNetwork(m.Body()) && m.RouteUser() == "" {
				trace.Messages = append(trace.Messages, api.TraceMessage{
					At: time.Now(), From: api.Party{Address: "192.0.2.9:5060"}, To: api.Party{Address: "192.0.2.1:5060"}, Bytes: bytes.Clone(m.Bytes()),
				})
			}
		})
		alice.text(bobsMSISDN, alphabet, wantsReport)
		bob.receive()
		alice.receive()
		alice.ask([]byte{6, 9})
		alice.ask(alice.submission("99", shortText(""), 0))
		carol := c.softphone(t)
		carol.writes(bob.AOR, strings.Repeat("x", 152)+"€ at last", 202)
		carol.writes(bob.AOR, strings.Repeat("я", 66)+"😀 end", 202, "Privacy: id")
		for range 4 {
			bob.receive()
		}
	})
	var capture, said bytes.Buffer
	if err := export.PCAP(&capture, trace); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("tshark", "-r", "-", "-o", "gsm_sms.reassemble:FALSE", "-T", "fields")
	for field := range strings.FieldsSeq(`gsm_a.rp.msg_type gsm_a.rp.cause gsm_sms.tp-mti gsm_sms.tp-oa gsm_sms.tp-ra
		gsm_sms.udh.mm.msg_part gsm_sms.sms_text _ws.expert.message _ws.malformed`) {
		cmd.Args = append(cmd.Args, "-e", field)
	}
	cmd.Stdin, cmd.Stderr = &capture, &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("tshark: %v: %s", err, &said)
	}
	var got []string
	for line := range strings.Lines(string(out)) {
		// tshark warns so of the SIP header of any message with a zero byte in its body.
		line = strings.Replace(line, "\tTrailing stray characters\t", "", 1)
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	got = slices.Compact(got) // retransmissions
	want := []string{
		"0x01 0 4930111 " + alphabet, "0x03 1", "0x01 2 4930222", "0x03", "0x05 1",
		"0x01 0 33 1 " + strings.Repeat("x", 152), "0x01 0 33 2 € at last",
		"0x01 0 anonymous 1 " + strings.Repeat("я", 66), "0x01 0 anonymous 2 😀 end",
	}
	if got, want := strings.Join(got, "\n"), strings.Join(want, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
