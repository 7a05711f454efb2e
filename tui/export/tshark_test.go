//go:build integration || soak

package export

import (
	"bytes"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestTsharkReadsTheCapture: each packet is SIP with correct checksums.
func TestTsharkReadsTheCapture(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trace.pcap")
	in := trace()
	var b bytes.Buffer
	if err := PCAP(&b, in); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	fields := []string{
		"frame.time_epoch", "ip.src", "ip.dst", "ipv6.src", "ipv6.dst", "sip.Method", "sip.Status-Code", "sip.Content-Length",
		"ip.checksum.status", "udp.checksum.status", "tcp.checksum.status", "_ws.malformed", "udp.payload",
	}
	args := []string{"-r", file, "-Y", "sip", "-T", "fields", "-E", "separator=|", "-o", "ip.check_checksum:TRUE", "-o", "udp.check_checksum:TRUE", "-o", "tcp.check_checksum:TRUE"}
	for _, f := range fields {
		args = append(args, "-e", f)
	}
	var said bytes.Buffer
	cmd := exec.Command("tshark", args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("tshark: %v: %s", err, &said)
	}
	var got []string
	for line := range strings.Lines(string(out)) {
		f := strings.Split(strings.TrimRight(line, "\n"), "|")
		if len(f) != len(fields) {
			t.Fatalf("tshark says %.200q", line)
		}
		last := len(f) - 1
		if m := in.Messages[min(len(got), len(in.Messages)-1)]; f[last] != "" && f[last] != hex.EncodeToString(m.Wire()) {
			t.Errorf("packet %d has other bytes than its message", len(got))
		}
		got = append(got, strings.Join(f[:last], "|"))
	}
	const at = "1796040000.12" // the checksums are good: 1
	want := []string{
		at + "3456789|198.51.100.7|203.0.113.1|||MESSAGE||3|1|1||",
		at + "4456789|203.0.113.1|192.0.2.1|||MESSAGE||4|1|1||",
		at + "5456789|192.0.2.1|203.0.113.1|||MESSAGE||68000|1||1|",
		at + "6456789|192.0.2.1|203.0.113.1|||MESSAGE||64800|1|1||",
		at + "7456789|||::ffff:203.0.113.1|2001:db8::7|MESSAGE||2||1||",
		at + "8456789|||2001:db8::7|::ffff:203.0.113.1||200|0||1||",
	}
	if !slices.Equal(got, want) {
		t.Errorf("tshark reads\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
