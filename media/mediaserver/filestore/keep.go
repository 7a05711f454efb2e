package filestore

import (
	"context"
	"slices"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Keep has this node keep these files beside those that it holds, in place of the ones of the last
// call. It fetches those that it lacks, and returns how many it could not. A copy that is only
// kept takes no more than half of the disk's room.
func (s *Store) Keep(ctx context.Context, blobs []kv.Blob) (missing int) {
	kept := map[kv.Blob]bool{}
	for _, b := range blobs {
		kept[b] = true
	}
	s.node.kept.Store(&kept)
	silent := map[string]error{}
	for _, b := range slices.DeleteFunc(slices.Clone(blobs), s.node.dir.has) {
		began := time.Now()
		if !s.fetchKept(ctx, b, silent) {
			missing++
		}
		if !pace(ctx, began) {
			break
		}
	}
	return missing
}

func (s *Store) fetchKept(ctx context.Context, b kv.Blob, silent map[string]error) bool {
	_, bytes, _ := s.node.dir.totals()
	if room, _ := s.node.dir.room(); room < bytes+int64(b.Size) || s.host.View().Alone {
		return false
	}
	holders, _ := s.holders(ctx, b) // without them there is no file
	file := s.node.find(ctx, holders, b, silent)
	return file != nil && s.node.dir.save(b, file) == nil
}

func (n *Node) keeps(b kv.Blob) bool {
	kept := n.kept.Load()
	return kept != nil && (*kept)[b]
}
