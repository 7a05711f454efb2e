//go:build soak

package chaos

import (
	bin "encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const fortyDays = 40 * 24 * time.Hour

// startsWrong returns a copy of the program whose clock is wrong from its start.
func (b *bed) startsWrong(by time.Duration) string {
	_, offset, err := clockVariable(b.Spec.Binary)
	b.must(err)
	program, err := os.ReadFile(b.Spec.Binary)
	b.must(err)
	bin.NativeEndian.PutUint64(program[offset:], uint64(by/time.Second))
	path := filepath.Join(e2e.Dir(b), "bellwether")
	b.must(os.WriteFile(path, program, 0o700))
	return path
}

// setClock sets the clock of a node, and waits for its alarm, or for the end of that.
func (b *bed) setClock(n *localcluster.Node, by time.Duration) {
	b.Helper()
	b.must(setClock(b.Spec.Binary, n.Processes(""), by))
	var want []string
	if by != 0 {
		want = []string{n.Name}
	}
	eventually.NoError(b, soak.Timeout(10*time.Second), func() error {
		status, err := b.Nodes[2].Admin.Status(b.Context())
		var named []string
		for _, a := range status.Alarms {
			if a.Code == "clock_skew:"+a.Node {
				named = append(named, a.Node)
			}
		}
		if !slices.Equal(named, want) {
			err = errors.Join(err, fmt.Errorf("got the alarms %+v, want clock_skew of %v", status.Alarms, want))
		}
		return err
	})
}

func (b *bed) callRecords() (ids []string) {
	page, err := b.Nodes[2].Admin.CallRecords(b.Context(), api.CallRecordQuery{Limit: 1000})
	b.must(err)
	for _, r := range page.Records {
		ids = append(ids, r.ID)
	}
	return ids
}

// TestAWrongClockDestroysNothing has a clock wrong by hours and by more than the retention.
func TestAWrongClockDestroysNothing(t *testing.T) {
	b := launch(t, settableClockBinary(t), false, size{users: 24, calls: 2, ringing: 3, node: mixedNode}, nil)
	c := openCompany(b)
	leaveMessage := func(i int) {
		b.must(c.desks[i].Register(b.Context()))
		end := c.leaveMessage(i)
		time.Sleep(talkTime)
		_, err := end()
		b.must(err)
	}
	wantMessage := func(i int) {
		_, err := speechIn(b.Context(), b.Nodes[2].Admin, aor("away", i), c.kept[i])
		b.must(err)
	}
	leaveMessage(0)

	for _, by := range []time.Duration{2 * time.Hour, fortyDays} {
		b.within(t, fmt.Sprint("failovers between clocks that differ by ", by), func() {
			b.setClock(b.Nodes[1], by)
			defer b.setClock(b.Nodes[1], 0)
			for _, f := range []fault{b.plannedFailover(0), b.killNode(0), b.plannedFailover(1)} {
				b.suffer(f)
				wantMessage(0)
				b.giveAllBack()
			}
		})
	}
	b.within(t, "the node with the mailboxes is 40 days behind, and then ahead", func() {
		b.setClock(b.Nodes[0], -fortyDays)
		leaveMessage(1)
		b.setClock(b.Nodes[0], fortyDays)
		time.Sleep(2*time.Minute + 5*time.Second) // expired records are removed each minute, after one of grace
		wantMessage(0)
		b.setClock(b.Nodes[0], 0)
		wantMessage(0)
		wantMessage(1)
	})
	b.within(t, "all nodes start 40 days ahead, and carry calls", func() {
		earlier := b.callRecords()
		restart := func(binary string) {
			b.must(b.Stop())
			for _, n := range b.Nodes {
				n.Binary = binary
			}
			b.must(b.Start())
			b.must(b.whole(b.Context()))
		}
		restart(b.startsWrong(fortyDays))
		b.must(clockIsOff(b.Context(), b.Nodes[0], fortyDays))
		wantMessage(0)
		for i := range nodes {
			leaveMessage(i)
		}
		restart("")
		all := b.callRecords()
		if lost := slices.DeleteFunc(slices.Clone(earlier), func(id string) bool { return slices.Contains(all, id) }); len(lost) > 0 || len(earlier) == 0 {
			b.Errorf("%d of %d call records are lost", len(lost), len(earlier))
		}
	})
}
