package scale

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const restartIn = "BELLWETHER_SCALE_RESTART"

// TestMain makes the test program the process that Run starts, too.
func TestMain(m *testing.M) {
	if dir := os.Getenv(restartIn); dir != "" {
		if err := Restart(dir, os.Stdout); err != nil {
			os.Stderr.WriteString(err.Error() + "\n")
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func again(ctx context.Context, dir string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), restartIn+"="+dir)
	return cmd
}

// TestAUserTakesLittle measures few users, so the buffers of the store count much. Their size
// depends on the scheduler, by about 25 bytes a user.
//
//test:long
func TestAUserTakesLittle(t *testing.T) {
	dir := t.TempDir()
	r, err := Run(t.Context(), Options{Users: 12000, Dir: dir, Restart: again, Say: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	if sum := r.Parts.State + r.Parts.Store + r.Parts.P + r.Parts.S; sum < 800 || sum > 1600 {
		t.Errorf("a user takes %d bytes: %+v", sum, r.Parts)
	}
	if r.Partner.Heap <= r.Alone.Heap || r.Journal < 400 || r.Snapshot < 100 || r.Restart <= 0 || r.Resync <= 0 || r.LookupP99 < r.LookupMedian {
		t.Errorf("%+v", r)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	var out bytes.Buffer
	if err := Print(&out, r, false); err != nil || !strings.Contains(out.String(), "12000") {
		t.Errorf("printed %v:\n%s", err, &out)
	}
}

func TestAnInterruptedRunLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	say := func(string, ...any) { cancel() }
	if _, err := Run(ctx, Options{Users: 5000, Dir: dir, Restart: again, Say: say}); err == nil {
		t.Error("it measured all the same")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
