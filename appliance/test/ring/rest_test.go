//go:build soak

package ring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
)

// TestTrafficAtRest counts the IP bytes of four super nodes and an ordinary one, both ways, in the
// third minute after the last change: with 45 registered users, and with 5,000 users and 30,000 routes more.
func TestTrafficAtRest(t *testing.T) {
	const superGoal, ordinaryGoal, growthGoal = 2500, 650, 1.2
	public := netns.NewLAN(t, [3]byte{10, 90, 0})
	b := &bed{Ring: sites.Start(t, public, domain, 4), t: t, phones: public.NewHost(t, 200), address: public.Addr(200), ports: 10000}
	b.Join(t, "--ordinary")
	sites.AwaitRing(t, b.Sites...)
	b.batches = append(b.batches, nil)
	for _, at := range b.Sites {
		b.register(t, at, "UDP", b.subscribe(t, at, 9))
	}
	b.call(t, b.Sites, b.contacts())
	check := func(what string, factor float64) {
		rates := b.ratesAtRest(t)
		list, err := b.Sites[0].Ring(t.Context())
		must(t, err)
		var listed []int
		for _, pn := range list.PNs {
			listed = append(listed, pn.Traffic)
		}
		t.Logf("%s: the super nodes have %v B/s, the ordinary node %d B/s; pn list has %v", what, rates[:4], rates[4], listed)
		if float64(slices.Max(rates[:4])) > factor*superGoal || float64(rates[4]) > factor*ordinaryGoal {
			t.Errorf("%s: want at most %.0f B/s and %.0f B/s", what, factor*superGoal, factor*ordinaryGoal)
		}
	}
	check("45 users", 1)

	at := b.Sites[0]
	command(t, at, "trunk", "add", "acme", "--server", public.Addr(201).String(), "--probe", "0")
	command(t, at, "subscriber", "import", table(t, "extension,password", 5000, "5%04d,"+e2e.Password))
	command(t, at, "route", "import", table(t, "prefix", 30_000, "44%05d"), "--trunk", "acme")
	check("5,000 users and 30,000 routes", growthGoal)
	b.verify(t)
}

// ratesAtRest returns the bytes a second of each site.
func (b *bed) ratesAtRest(t *testing.T) (rates []int) {
	<-time.After(2 * time.Minute)
	for _, s := range b.Sites {
		rates = append(rates, s.Bytes(t))
	}
	<-time.After(time.Minute)
	for i, s := range b.Sites {
		rates[i] = (s.Bytes(t) - rates[i]) / 60
	}
	return rates
}

// table returns a CSV file whose rows are a format with their numbers.
func table(t *testing.T, header string, rows int, format string) string {
	lines := []string{header}
	for i := range rows {
		lines = append(lines, fmt.Sprintf(format, i))
	}
	file := filepath.Join(t.TempDir(), "table.csv")
	must(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	return file
}

func command(t *testing.T, at *sites.Site, args ...string) {
	t.Helper()
	if out, err := exec.Command(at.Binary, append(args, "--socket", filepath.Join(at.Dir, "admin.sock"))...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}
