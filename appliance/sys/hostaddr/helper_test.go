package hostaddr

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// noting is a Host that notes what it is told.
type noting string

func (n *noting) Keep(netip.Addr, int, time.Duration) error { *n += "keep "; return nil }
func (n *noting) Drop(netip.Addr, int) error                { *n += "drop "; return nil }
func (n *noting) Announce(netip.Addr, int) error            { *n += "tell "; return nil }

func TestTheHelperFollowsLeaseFiles(t *testing.T) {
	const s, a, own = time.Second, "192.0.2.11", "192.0.2.1"
	var did noting
	dir := t.TempDir()
	h := helper{host: &did, held: map[netip.Addr]claim{}, warn: func(error) { did += "warn " },
		notify: func(e hookEvent, _ netip.Addr) { did += noting("hook-" + e + " ") },
		find:   func(a netip.Addr, _ string) (Place, error) { return Place{Lasting: a.String() == own}, nil }}
	if err := unix.Mkfifo(filepath.Join(dir, "192.0.2.200"), 0o600); err != nil {
		t.Fatal(err)
	}
	says := func(until, told time.Duration) string { return fmt.Sprintf(claimFormat, 1, until, told) }
	for _, step := range []struct {
		name, file, text string
		now              time.Duration
		want             noting
		again            time.Duration
	}{
		{"a new one", a, says(2*s, 0), 0, "keep hook-take ", 2 * s},
		{"neighbours are to know", a, says(2*s, 1), s, "tell ", s},
		{"it is renewed", a, says(3*s, 1), s, "keep ", 2 * s},
		{"it is stale", a, says(3*s, 1), 3 * s, "drop hook-drop ", time.Minute},
		{"one for ever", a, says(time.Hour, 0), 3 * s, "", time.Minute},
		{"nonsense", a, "1 x", 3 * s, "", time.Minute},
		{"no address of a host", "127.0.0.1", says(4*s, 0), 3 * s, "", time.Minute},
		{"the machine's own", own, says(4*s, 0), 3 * s, "warn ", s},
		{"and its end", own, says(4*s, 0), 5 * s, "", time.Minute},
	} {
		did = ""
		if err := os.WriteFile(filepath.Join(dir, step.file), []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if again := h.settle(claims(dir), step.now); did != step.want || again != step.again {
			t.Errorf("%s: %q, again in %v; want %q, %v", step.name, did, again, step.want, step.again)
		}
	}
}
