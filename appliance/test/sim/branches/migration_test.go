//go:build !race || soak

package branches

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Each PN starts alone, and some then have a mailbox but not the chunks of its greeting.
func TestChunksBecomeFilesAfterAllPNsHaveStopped(t *testing.T) {
	const chunkSize = 56_000
	simulate(t, 5, 0, 0, func(f *firm) {
		first, greetings := f.branches[0], map[kv.Blob][]byte{}
		f.branches[4].kill() // which holds the migration up
		time.Sleep(3 * time.Second)
		for i := range 20 {
			b := kv.Blob{ID: kv.NewBlobID(), Size: chunkSize + 1}
			greetings[b] = bytes.Repeat([]byte{byte(i)}, b.Size)
			f.must(first.Directory.Put(f.Context(), kv.BlobPrefix+b.ID+"/0", kv.Record{Name: "chunk", Value: greetings[b][:chunkSize]}))
			f.must(first.Directory.Put(f.Context(), kv.BlobPrefix+b.ID+"/1", kv.Record{Name: "chunk", Value: greetings[b][chunkSize:]}))
			greeting := kv.Record{Name: "voicemail/greeting", Value: fmt.Appendf(nil, `{"id":%q,"size":%d}`, b.ID, b.Size)}
			f.must(first.Directory.Put(f.Context(), fmt.Sprintf("sip:%d@%s", i, domain), greeting))
		}
		f.close()
		for _, b := range f.branches {
			f.cutOff(b)
			b.start()
		}
		time.Sleep(10 * time.Second)
		for _, b := range f.branches {
			if u := b.Audio.Usage(); u.Lost+u.Missing > 0 {
				f.Errorf("%v misses files that have never existed: %+v", b, u)
			}
		}
		f.net.Restore()
		f.within(2*time.Minute, func() error {
			return concurrently(f.branches, func(b *branch) error {
				if u := b.Audio.Usage(); u.InMemory > 0 || u.Lost+u.Missing+u.Uncopied > 0 {
					return fmt.Errorf("%v has %+v", b, u)
				}
				return nil
			})
		})
		for b, want := range greetings {
			if got, err := first.Directory.ReadBlob(f.Context(), b); !bytes.Equal(got, want) {
				f.Errorf("%v has %d bytes, %v", b, len(got), err)
			}
		}
	})
}
