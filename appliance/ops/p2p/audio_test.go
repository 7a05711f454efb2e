package p2p

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// greetings is audio in a ring.
type greetings map[kv.Blob][]byte

func (g greetings) add(t *testing.T, at *node) (b kv.Blob) {
	audio := bytes.Repeat([]byte(rand.Text()), 4000)
	b, err := kv.Write(t.Context(), at.Client, audio)
	must(t, err)
	g[b] = audio
	must(t, at.Put(t.Context(), "sip:"+b.ID+"@"+domain, kv.Record{Name: "voicemail/greeting", Value: fmt.Appendf(nil, `{"id":%q,"size":%d}`, b.ID, b.Size)}))
	return b
}

func copiesOf(b kv.Blob, ring []*node) (copies int) {
	for _, n := range ring {
		if _, err := filestore.OpenDir(machine.Machine{}, filepath.Join(n.Dir, filestore.Folder)).Read(b); err == nil {
			copies++
		}
	}
	return copies
}

// await waits until each PN plays everything, and each file is on three disks or on all.
func (g greetings) await(t *testing.T, ring ...*node) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		for b, want := range g {
			for _, n := range ring {
				if got, err := b.Read(t.Context(), n.Client); !bytes.Equal(got, want) {
					return fmt.Errorf("%v at %s: %v", b, n.Peer(), err)
				}
			}
			if copies := copiesOf(b, ring); copies < min(3, len(ring)) {
				return fmt.Errorf("%v has %d copies", b, copies)
			}
		}
		return nil
	})
}

//test:long
func TestAudioFollowsItsRecordsThroughTheRing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		founder, g := newRing(t, 1)[0], greetings{}
		join := func(by *node) *node {
			return start(t, newDir(t), settingsOf(t, by.newToken(t)))
		}
		for range 10 {
			g.add(t, founder)
		}
		g.await(t, founder)
		ring := []*node{join(founder)}
		founder.change(t, ring[0].to(api.AddHolderOp))
		must(t, founder.LeaveRing(t.Context(), string(founder.Peer()), false))
		for range 3 {
			ring = append(ring, join(ring[0]))
		}
		g.await(t, ring...)
		if keys, err := ring[3].Keys(t.Context(), "", 100); len(keys) != len(g) || !slices.IsSorted(keys) {
			t.Errorf("the keys are %q, %v", keys, err)
		}

		b, err := kv.Write(t.Context(), ring[0].Client, make([]byte, 960_000))
		must(t, err)
		written := copiesOf(b, ring)
		if kv.Discard(t.Context(), ring[1].Client, b); written != 3 || copiesOf(b, ring) != 0 {
			t.Errorf("%d copies were written, and %d are left after the deletion", written, copiesOf(b, ring))
		}

		ring[0].stop()
		ring[1].stop()
		g.await(t, ring[2:]...)
		g.add(t, ring[2])
		ring[3].stop()
		must(t, os.RemoveAll(filepath.Join(ring[1].Dir, filestore.Folder)))
		g.await(t, start(t, ring[1].Dir, nil), ring[2])
	})
}
