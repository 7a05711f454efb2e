package overlay

import (
	"maps"
	"slices"
	"time"

	"bellwether/ha/chord"
)

const (
	// maxWarm is how many other peers a ring may have, of both tiers, for each peer to keep a
	// link to every other. In a larger ring a link is opened for its first message.
	maxWarm     = 64
	warmBackoff = 10 * time.Second
)

// warmth says which links are kept open without messages. Overlay.mu guards it.
type warmth struct {
	peers map[chord.Peer]bool
	began map[chord.Peer]time.Time // the last attempts, for warmBackoff
	due   bool                     // peers may have changed
}

// reachable notes that another peer has a new link to p.
func (w *warmth) reachable(p chord.Peer) {
	delete(w.began, p)
	w.due = true
}

// warm opens links to the peers that this one knows, up or down, and to those that they reach. o.mu is held.
func (o *Overlay) warm(now time.Time) {
	w := &o.warmth
	w.peers, w.due = map[chord.Peer]bool{}, false
	maps.DeleteFunc(w.began, func(_ chord.Peer, began time.Time) bool { return now.Sub(began) > warmBackoff })
	for _, p := range append(o.node.Peers(), o.node.Attached()...) {
		w.peers[p] = true
	}
	for _, s := range o.sessions {
		if len(w.peers) <= maxWarm {
			maps.Copy(w.peers, s.reaches)
		}
	}
	if len(w.peers) > maxWarm || o.node.Left() {
		w.peers = nil
		return
	}
	for _, p := range slices.AppendSeq(o.node.DownPeers(), maps.Keys(w.peers)) {
		if _, waits := w.began[p]; !waits && o.sessions[p] == nil {
			w.began[p] = now
			o.dialIfDue(now, o.session(now, p))
		}
	}
}
