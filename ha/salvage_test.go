package ha

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha/pair"
)

// catchUp gives one journal the records that a server's has, by the protocol.
func catchUp(t *testing.T, server, standby *Journal, group uint32) {
	t.Helper()
	now, count := time.Now(), uint32(0)
	s := pair.NewSender(now, 1, true, false, func() uint64 { return 7 })
	r := pair.NewReceiver(1, func() pair.Session { count++; return pair.Session{Instance: 1, Count: count} })
	for range 100 {
		ack := r.Ack(group)
		s.Ack(now, &ack, held{server, group})
		if r.Verified() {
			return
		}
		for d, ok := s.Next(now, group, pair.WindowBytes); ok; d, ok = s.Next(now, group, pair.WindowBytes) {
			b := pair.AppendData(pair.AppendHeader(nil, 1, 1), &d)
			m, err := pair.Decode(b, 1)
			must(t, err)
			r.Data(&m.Data[0], held{standby, group})
		}
	}
	t.Fatal("no end")
}

// damaged lists every way in which one byte of a disk's files, or the end of
// one of them, may be gone.
func damaged(d *fakeDisk, try func(what string, d *fakeDisk)) {
	for _, name := range slices.Sorted(maps.Keys(d.names)) {
		if filepath.Base(name) == unprovenName {
			continue
		}
		for at := range d.names[name].data {
			for _, cut := range []bool{true, false} {
				out := d.afterPowerCut(nil)
				n := out.names[name]
				if cut {
					n.data = n.data[:at]
				} else {
					n.data[at] ^= 0x41
				}
				n.safe = slices.Clone(n.data)
				try(fmt.Sprintf("%s at byte %d, cut %v", name, at, cut), out)
			}
		}
	}
}

// Bad input (a flipped byte in a journal): without a partner, only the record with that byte is
// lost, in a segment and in a snapshot.
func TestAFlippedByteCostsOneRecord(t *testing.T) {
	for _, kind := range []string{segmentName, snapshotName} {
		t.Run(kind, func(t *testing.T) {
			d := newFakeDisk()
			j := mustOpen(t, "d", Options{fs: d, CompactAt: 3000, Gather: -1})
			want := map[string]string{}
			for i := range 10 {
				must(t, put(j, 1, fmt.Sprint(i), fmt.Sprint("value", i), time.Time{}))
				want[fmt.Sprint("1/", i)] = fmt.Sprint("value", i)
			}
			if kind == snapshotName {
				churn(t, j, 1)
			}
			must(t, j.Close())
			for i := range 10 {
				bad, found := d.afterPowerCut(nil), false
				for name, n := range bad.names {
					if at := bytes.Index(n.data, []byte(fmt.Sprint("value", i))); at >= 0 {
						found = strings.HasPrefix(filepath.Base(name), kind)
						n.data[at] ^= 1
					}
				}
				if !found {
					t.Fatalf("record %d is in no %s", i, kind)
				}
				again := mustOpen(t, "d", Options{fs: bad, Salvage: true})
				rest := maps.Clone(want)
				delete(rest, fmt.Sprint("1/", i))
				wantContent(t, again, rest, 1)
				if rep := again.Recovery(); rep.Damage == "" || !rep.Unproven {
					t.Errorf("report %+v", rep)
				}
			}
		})
	}
}

// Bad input (an unreadable journal file): a read error is treated as damage, and does not keep the
// process from starting.
func TestAFileThatCannotBeReadIsFetchedFromThePartner(t *testing.T) {
	f, err := disk{}.Open("/proc/self/mem") // nothing is at its beginning
	must(t, err)
	defer f.Close()
	_, lost := f.Read(make([]byte, 10))
	if !errors.Is(lost, ErrCorrupt) {
		t.Fatalf("read error: %v, want ErrCorrupt", lost)
	}
	d := newFakeDisk()
	j := mustOpen(t, "d", Options{fs: d, CompactAt: 900, SegmentSize: 500, Gather: -1})
	for i := 0; j.Stats().Compactions == 0 || i%8 != 0; i++ {
		must(t, put(j, 1, fmt.Sprint("key", i%7), fmt.Sprint("value", i), time.Time{}))
	}
	must(t, j.Close())
	server := mustOpen(t, "d", Options{fs: d.afterPowerCut(nil)})
	want := content(server, 1)
	for name := range d.names {
		bad := d.afterPowerCut(nil)
		bad.hook = func(op, of string) error {
			if op == "read" && of == name {
				return lost
			}
			return nil
		}
		if _, err := tryOpen(bad); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v, want ErrCorrupt", name, err)
		}
		j, err := OpenJournal("d", Options{Identity: "cluster/a", fs: bad, Log: quiet, Salvage: true})
		must(t, err)
		if rep := j.Recovery(); rep.Damage == "" || !rep.Unproven {
			t.Errorf("%s: report %+v", name, rep)
		}
		catchUp(t, server, j, 1)
		wantContent(t, j, want, 1)
		must(t, j.Close())
		j, err = tryOpen(bad)
		must(t, err)
		wantContent(t, j, want, 1)
		must(t, j.Close())
	}
}

// A crash at any call to the disk while damage is dealt with leaves something
// that can be dealt with.
func TestPowerCutDuringSalvage(t *testing.T) {
	d := newFakeDisk()
	j := mustOpen(t, "d", Options{fs: d, SegmentSize: 300, Gather: -1})
	for i := range 30 {
		must(t, put(j, 1, fmt.Sprint(i), "v", time.Time{}))
	}
	must(t, j.Close())
	d.names[filepath.Join("d", fileName(segmentFile, 1))].data[100] ^= 1
	d.safe = d.names
	for _, n := range d.names {
		n.safe = slices.Clone(n.data)
	}
	least := -1
	for call := 1; ; call++ {
		bad := d.afterPowerCut(nil)
		bad.failAt, bad.cut = call, true
		o := Options{Identity: "cluster/a", fs: bad, Log: quiet, Salvage: true}
		first, err := OpenJournal("d", o)
		if err == nil {
			first.Close()
		}
		if bad.calls < call {
			break
		}
		o.fs = bad.afterPowerCut(nil)
		j, err := OpenJournal("d", o)
		if err != nil {
			t.Fatalf("cut at call %d: %v", call, err)
		}
		n := len(content(j, 1))
		if least < 0 {
			least = n
		}
		if n < least || n < 20 || !j.Recovery().Unproven {
			t.Errorf("cut at call %d: %d records, report %+v", call, n, j.Recovery())
		}
		must(t, j.Close())
	}
}

// A server whose disk was replaced or damaged while its standby is in sync
// does not make the standby throw away what only it has, also if that one was
// restarted, too: the power came back for both.
func TestAnEmptyServerDoesNotEmptyItsStandby(t *testing.T) {
	for name, spoil := range map[string]func(*station){
		"empty":   func(n *station) { n.disk = newFakeDisk() },
		"damaged": func(n *station) { spoilFirst(n.disk) },
		"damaged and restarted meanwhile": func(n *station) {
			spoilFirst(n.disk)
			j, err := OpenJournal("d", Options{Identity: "cluster/a", fs: n.disk, Log: quiet, Salvage: true})
			if err != nil {
				panic(err)
			}
			j.Close()
		},
	} {
		for _, both := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, standby restarted %v", name, both), func(t *testing.T) { emptied(t, spoil, both) })
		}
	}
}

func emptied(t *testing.T, spoil func(*station), both bool) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		for i := range 20 {
			must(t, put(w.nodes["a"].r, 1, fmt.Sprint(i), "v", time.Time{}))
		}
		time.Sleep(time.Second)
		want := content(w.nodes["b"].r, 1)
		w.kill("a", true)
		spoil(w.nodes["a"])
		if both {
			w.kill("b", true)
			w.start("b")
			time.Sleep(time.Second)
		}
		w.start("a")
		a := w.nodes["a"].r
		w.await("roles", time.Second, func() bool { return len(a.Status()) == 2 })
		if err := a.Ready(1); err != ErrCorrupt {
			t.Errorf("ready: %v, want ErrCorrupt", err)
		}
		if err := put(a, 1, "k", "v", time.Time{}); err != ErrCorrupt {
			t.Errorf("put: %v, want ErrCorrupt", err)
		}
		if s := a.Status()[0]; s.State != StateDamaged {
			t.Errorf("status %+v", s)
		}
		time.Sleep(5 * time.Second)
		wantContent(t, w.nodes["b"].r, want, 1)
		if !w.pairing(1).synced {
			t.Fatal("the standby counts as out of sync")
		}
		w.takeover(1, true) // what the server's process proposes
		w.awaitSync(1, 2)
		wantContent(t, a, want, 1)
		time.Sleep(100 * time.Millisecond)
		for name := range w.nodes["a"].disk.content() {
			if strings.HasPrefix(name, unprovenName) {
				t.Error("it still counts as incomplete")
			}
		}
		w.close()
	})
}

func spoilFirst(d *fakeDisk) {
	for name, n := range d.names {
		if strings.Contains(name, segmentName) {
			n.data[len(n.data)/2] ^= 1
			n.data[70] ^= 1
			n.safe = slices.Clone(n.data)
		}
	}
}
