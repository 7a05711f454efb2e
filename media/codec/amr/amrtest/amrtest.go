// Package amrtest gives a test the AMR program, or none, whatever the machine has installed.
//
// Its functions change the whole process and the nodes that it starts, so their tests cannot be
// parallel. Install fails the test without gcc and the libraries of packaging/deps.sh.
package amrtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"bellwether/media/codec/amr"
)

// Offer is the audio of a handset's INVITE, from the payload types of its m-line on.
const Offer = "127 104 110 102 108 105 100\r\nb=AS:49\r\nb=RS:0\r\nb=RR:2500\r\n" +
	"a=rtpmap:127 EVS/16000\r\na=fmtp:127 br=5.9-24.4;bw=nb-swb\r\n" +
	"a=rtpmap:104 AMR-WB/16000/1\r\na=fmtp:104 mode-set=0,1,2; mode-change-capability=2; max-red=0\r\n" +
	"a=rtpmap:110 AMR-WB/16000/1\r\na=fmtp:110 octet-align=1;mode-change-capability=2;max-red=0\r\n" +
	"a=rtpmap:102 AMR/8000/1\r\na=fmtp:102 mode-change-capability=2;max-red=0\r\n" +
	"a=rtpmap:108 AMR/8000/1\r\na=fmtp:108 octet-align=1;mode-change-capability=2;max-red=0\r\n" +
	"a=rtpmap:105 telephone-event/16000\r\na=fmtp:105 0-15\r\na=rtpmap:100 telephone-event/8000\r\na=fmtp:100 0-15\r\n" +
	"a=curr:qos local none\r\na=curr:qos remote none\r\na=des:qos mandatory local sendrecv\r\na=des:qos optional remote sendrecv\r\n" +
	"a=ptime:20\r\na=maxptime:240"

// Uninstall leaves the test without a program, and returns where one is looked for.
func Uninstall(t testing.TB) (path string) {
	path = filepath.Join(t.TempDir(), "amr")
	t.Setenv(amr.PathVariable, path)
	t.Cleanup(amr.Use(path, time.Minute)) // a busy machine is no hang
	return path
}

// Install builds the program for the test.
func Install(t testing.TB) {
	t.Helper()
	Build(t, Uninstall(t))
}

// Build compiles the program into a file.
func Build(t testing.TB, path string) {
	t.Helper()
	source := "media/codec/amr/program/amr.c"
	for range 8 {
		if _, err := os.Stat(source); err != nil {
			source = "../" + source
		}
	}
	if out, err := exec.Command("gcc", "-O2", "-o", path, source, "-lopencore-amrnb", "-lopencore-amrwb", "-lvo-amrwbenc").CombinedOutput(); err != nil {
		t.Fatalf("build the AMR program: %v\n%s", err, out)
	}
}
