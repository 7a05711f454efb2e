//go:build integration || soak

package phones

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"

	"bellwether/appliance/lab/ringdemo"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/soak"
)

// A call that is being set up through a PN in the moment of its death may fail, so the
// test does not count those.
//
//test:soak
func TestTheDemoOfARing(t *testing.T) {
	tmp := e2e.Dir(t)
	cmd := exec.Command(e2e.Binary(t), "demo", "--p2p", "--no-tui", "--for", "4s", "--json")
	cmd.Env, cmd.Stderr = append(os.Environ(), "TMPDIR="+tmp), t.Output()
	out, err := cmd.Output()
	must(t, err)
	var r ringdemo.Result
	must(t, json.Unmarshal(out, &r))
	if r.PNs != 5 || r.Killed != 2 || r.Registered != 40 || r.CallsOK == 0 || r.RegistrationsLost > 0 ||
		soak.Exceeds(time.Duration(r.OutageMSMax)*time.Millisecond, 1500*time.Millisecond) {
		t.Errorf("got %s", out)
	}
	if b := r.Branch; b.Phones != 8 || b.Registered != b.Phones || b.CallsOK == 0 || b.CallsFailed > 0 || b.HealMS == 0 {
		t.Errorf("the branch that was cut off has %+v", b)
	}
	if left, _ := os.ReadDir(tmp); len(left) > 0 {
		t.Errorf("%s is left", left[0].Name())
	}
}
