//go:build soak

package ring

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"testing"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestTheAudioOfBothSidesOfAPartitionGetsThreeCopies(t *testing.T) {
	r := sites.Start(t, netns.NewLAN(t, [3]byte{10, 90, 0}), domain, 4)
	sites.AwaitRing(t, r.Sites...)
	stored := map[kv.Blob][]byte{}
	heal := r.Partition(t, r.Sites[0])
	for _, side := range [][]*sites.Site{r.Sites[:1], r.Sites[1:]} {
		sites.AwaitRing(t, side...)
		for range 10 {
			audio := bytes.Repeat([]byte(rand.Text()), 5000)
			b, err := kv.Write(t.Context(), side[0].Client, audio)
			must(t, err)
			greeting := kv.Record{Name: "voicemail/greeting", Value: fmt.Appendf(nil, `{"id":%q,"size":%d}`, b.ID, b.Size)}
			must(t, side[0].Put(t.Context(), "sip:"+b.ID+"@"+domain, greeting))
			stored[b] = audio
		}
	}
	heal()
	sites.AwaitRing(t, r.Sites...)
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		for b := range stored {
			copies := 0
			for _, s := range r.Sites {
				files, _ := filepath.Glob(filepath.Join(s.Dir, filestore.Folder, b.ID+".*[0-9]"))
				copies += len(files)
			}
			if copies < 3 {
				return fmt.Errorf("%v has %d copies", b, copies)
			}
		}
		return nil
	})
	sites.Kill(r.Sites[:2]...)
	for b, want := range stored {
		if got, err := b.Read(t.Context(), r.Sites[2].Client); !bytes.Equal(got, want) {
			t.Errorf("%v: %v", b, err)
		}
	}
}
