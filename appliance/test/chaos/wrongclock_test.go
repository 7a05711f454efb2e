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

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const fortyDays = 40 * 24 * time.Hour

// startsWrong returns a copy of the program whose clock is wrong from its start.
func startsWrong(t testing.TB, by time.Duration) string {
	path, binary := filepath.Join(e2e.Dir(t), "bellwether"), settableClockBinary(t)
	_, offset, err := clockVariable(binary)
	program, errRead := os.ReadFile(binary)
	if err = errors.Join(err, errRead); err == nil {
		bin.NativeEndian.PutUint64(program[offset:], uint64(by/time.Second))
		err = os.WriteFile(path, program, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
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
	restart := func(binary string) {
		b.must(b.Stop())
		for _, n := range b.Nodes {
			n.Binary = binary
		}
		b.must(b.Start())
		b.must(b.whole(b.Context()))
	}
	for _, by := range []time.Duration{fortyDays, -fortyDays} {
		b.within(t, fmt.Sprint("all nodes start with clocks that are off by ", by), func() {
			earlier := b.callRecords()
			restart(startsWrong(b, by))
			b.must(clockIsOff(b.Context(), b.Nodes[0], by))
			wantMessage(0)
			for i := range nodes {
				leaveMessage(i)
			}
			restart("")
			for i := range nodes {
				wantMessage(i)
			}
			all := b.callRecords()
			if lost := slices.DeleteFunc(slices.Clone(earlier), func(id string) bool { return slices.Contains(all, id) }); len(lost) > 0 || len(earlier) == 0 {
				b.Errorf("%d of %d call records are lost", len(lost), len(earlier))
			}
		})
	}
}

// TestAWrongClockDestroysNothingOnARing stores records that last 30 days, as voice messages do.
func TestAWrongClockDestroysNothingOnARing(t *testing.T) {
	const lifetime = 30 * 24 * time.Hour
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	binary := settableClockBinary(t)
	var pns []*localring.PN
	defer func() { localring.Kill(pns...) }()
	for i := range 3 {
		p := &localring.PN{Binary: binary, Flags: []string{"--address", fmt.Sprint("127.0.71.", i+1)}}
		p.Dir, pns = e2e.Dir(t), append(pns, p)
		if i == 0 {
			must(p.Found("example.org"))
		} else {
			must(p.Join(t.Context(), pns[0]))
		}
	}
	var keys []string
	storeAndRead := func(when string) {
		for _, p := range pns {
			keys = append(keys, fmt.Sprintf("sip:%d@example.org", len(keys)))
			eventually.NoError(t, soak.HangTimeout, func() error {
				return p.Put(t.Context(), keys[len(keys)-1], kv.Record{Name: "voicemail/note", Value: []byte("{}"), TTL: lifetime})
			})
		}
		for i, key := range keys {
			eventually.NoError(t, soak.HangTimeout, func() error {
				got, err := pns[i%len(pns)].Get(t.Context(), key)
				if err == nil && (len(got) != 1 || (got[0].TTL-lifetime).Abs() > time.Hour) {
					err = fmt.Errorf("%s, %s has %+v", when, key, got)
				}
				return err
			})
		}
	}
	restart := func(binary string, befall func(dir string)) {
		localring.Kill(pns...)
		var all errgroup.Group
		for _, p := range pns {
			befall(p.Dir)
			p.Binary = binary
			all.Go(p.Run)
		}
		must(all.Wait())
	}
	storeAndRead("at first")
	for _, by := range []time.Duration{2 * time.Hour, fortyDays, -fortyDays} {
		must(setClock(binary, []int{pns[1].ServingPID()}, by))
		storeAndRead(fmt.Sprint("after a step by ", by))
		wrong := startsWrong(t, by)
		restart(wrong, func(string) {})
		storeAndRead(fmt.Sprint("after a start that is off by ", by))
		restart(binary, func(string) {})
		storeAndRead("after a start at the right time")
		restart(wrong, func(dir string) { must(os.Remove(filepath.Join(dir, ha.ClockFile))) })
		storeAndRead(fmt.Sprint("after a start without the stored clock that is off by ", by))
		restart(binary, func(string) {})
	}
}
