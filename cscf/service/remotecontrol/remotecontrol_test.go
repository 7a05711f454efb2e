package remotecontrol

import (
	"bytes"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

const (
	invite = "INVITE sip:22@x SIP/2.0"
	refer  = "REFER sip:22@x SIP/2.0"
	notify = "NOTIFY sip:22@x SIP/2.0"
	moved  = "SIP/2.0 302 Moved Temporarily"
)

// text returns a message of lines that are separated by |, with the mandatory headers that they lack.
func text(lines string) string {
	method, _, _ := strings.Cut(strings.Replace(lines, "SIP/2.0 ", "INVITE ", 1), " ")
	for _, header := range []string{"Via: SIP/2.0/UDP x;branch=z9hG4bK1", "From: <sip:21@x>;tag=a", "To: <sip:22@x>", "Call-ID: 1", "CSeq: 1 " + method} {
		if name, _, _ := strings.Cut(header, " "); !strings.Contains(lines, "|"+name) {
			lines += "|" + header
		}
	}
	return strings.ReplaceAll(lines+"|Max-Forwards: 70|Content-Length: 0||", "|", "\r\n")
}

func parse(t *testing.T, lines string) *sipmsg.Message {
	t.Helper()
	m, err := sipmsg.Parse([]byte(text(lines)))
	if err != nil {
		t.Fatalf("%s: %v", lines, err)
	}
	return m
}

func TestNoHeaderAsksForAnAnswer(t *testing.T) {
	for _, header := range []string{
		"Call-Info: <sip:x>;answer-after=0", "CALL-INFO : <sip:x>;purpose=icon,| <sip:y>;Answer-After=0", "alert-info: Ring Answer", "Alert-Info: RA|Alert-Info: <x:y>",
		"Answer-Mode: Auto", "Priv-Answer-Mode: Auto;require", "P-Auto-Answer: normal", "X-AutoAnswer: 1", "Intercom: true", "P-Alerting-Mode: MAO",
		"Join: 1;to-tag=a;from-tag=b",
	} {
		for _, start := range []string{invite, "invite sip:22@x SIP/2.0", "UPDATE sip:22@x SIP/2.0", refer} {
			m := parse(t, start+"|"+header)
			if Strip(m); string(m.Bytes()) != text(start) {
				t.Errorf("%s: got\n%s", header, m.Bytes())
			}
		}
	}
}

func TestNoAddressAsksForAnAnswer(t *testing.T) {
	const replaces = "Replaces=1%40x%3Bto-tag%3Danswer%3Bfrom-tag%3Db"
	for _, tt := range []struct{ lines, want string }{
		{"INVITE sip:22@x;Intercom=true;user=phone SIP/2.0", "INVITE sip:22@x;user=phone SIP/2.0"},
		{"INVITE sip:22@x;%69ntercom=true SIP/2.0", invite},
		{"INVITE sip:22;intercom=true@x SIP/2.0", invite},
		{invite + "|To: <sip:22@x;intercom=true>", "To: <sip:22@x>"},
		{invite + "|To: sip:22@x;sip_auto_answer=true", "To: <sip:22@x>"},
		{invite + `|From: "Door" <sip:21@x;intercom=true>;answer-after=0;tag=answer`, `From: "Door" <sip:21@x>;tag=answer`},
		{refer + "|Refer-To: <sip:23@x?Call-Info=%3Csip:x%3E%3Banswer-after%3D0>", "Refer-To: <sip:23@x>"},
		{refer + "|r: <sip:23@x;intercom=true?%41lert-info=x&" + replaces + "&Answer-Mode=Auto>", "Refer-To: <sip:23@x?" + replaces + ">"},
		{refer + "|Refer-To: <sip:23@x?Subject=a%0D%0AAlert-Info:RA>", "Refer-To: <sip:23@x>"},
		{refer + "|Refer-To: sip:23@x?Alert-Info=RA", "Refer-To: sip:23@x"},
		{refer + "|Refer-To: <sip:23@x>|Refer-To: <sip:24@x?Alert-Info=RA>", "Refer-To: <sip:23@x>\r\nRefer-To: <sip:24@x>"},
		{moved + "|m: <sip:23@x>;q=1, <sip:24@x;intercom=true?Call-Info=x>;q=0.5", "Contact: <sip:23@x>;q=1\r\nContact: <sip:24@x>;q=0.5"},
	} {
		m := parse(t, tt.lines)
		if Strip(m); !strings.Contains(string(m.Bytes()), tt.want+"\r\n") {
			t.Errorf("%s: want %s, got\n%s", tt.lines, tt.want, m.Bytes())
		}
	}
}

func TestAnOrdinaryMessageStaysAsItIs(t *testing.T) {
	for _, lines := range []string{
		invite, "INVITE sip:%2321%23@x;user=phone SIP/2.0", "INVITE sip:intercom@x SIP/2.0|To: Answering <sip:intercom@x>",
		refer + "|r:  <sip:23@x;method=INVITE?Replaces=1%3Bto-tag%3Da&Require=replaces>",
		"SIP/2.0 180 Ringing|Alert-Info: <urn:alert:service:call-waiting>",
		"REGISTER sip:x SIP/2.0|Contact: <sip:21@y;intercom=true>",
	} {
		m := parse(t, lines)
		if Strip(m); string(m.Bytes()) != text(lines) {
			t.Errorf("%s: got\n%s", lines, m.Bytes())
		}
	}
}

func TestCommands(t *testing.T) {
	const inDialog = "|To: <sip:22@x>;tag=b"
	cases := map[string]bool{refer: true, "refer sip:22@x SIP/2.0": true, refer + inDialog: false, "SUBSCRIBE sip:22@x SIP/2.0|Event: talk": false}
	for event, command := range map[string]bool{
		"Event: check-sync;reboot=true": true, "o: Check-Sync": true, "Event: resync": true, "Event: reboot_now": true, "Event: talk": true,
		"Event: aastra-xml": true, "Event: ACTION-URI": true, "Event: ua-profile": true, "Event: refer, check-sync": true,
		"Event: refer;id=2": false, "o: Message-Summary": false, "Event: keep-alive": false,
	} {
		cases[notify+"|"+event] = command
		cases[notify+"|"+event+inDialog] = command
	}
	for lines, want := range cases {
		if got := IsCommand(parse(t, lines)); got != want {
			t.Errorf("%s: got %t, want %t", lines, got, want)
		}
	}
}

func FuzzStrip(f *testing.F) {
	f.Add("<sip:23;intercom@x;a=b?Call-Info=x&Replaces=%3B>;answer-after=0")
	f.Fuzz(func(t *testing.T, address string) {
		m := sipmsg.NewRequest("REFER", "sip:22@x")
		m.Add(sipmsg.ReferTo, address)
		Strip(m)
		once := m.Bytes()
		if _, err := sipmsg.ParseNameAddr(address); err != nil {
			return
		}
		if Strip(m); !bytes.Equal(m.Bytes(), once) {
			t.Errorf("%q still asks for an answer", once)
		}
	})
}

func BenchmarkStrip(b *testing.B) {
	m, err := sipmsg.Parse([]byte(text(invite + "|Contact: <sip:21@y>|Allow: INVITE|Supported: timer|User-Agent: desk|Session-Expires: 1800|Proxy-Authorization: Digest a=b")))
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		Strip(m)
		IsCommand(m)
	}
}
