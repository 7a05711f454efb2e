package replica

import (
	"maps"
	"slices"
	"time"
)

// awayFor is how long the files of a node that is down still count, so that a reboot does not
// copy them all again.
const awayFor = 15 * time.Minute

// peer is what is known of another node.
type peer struct {
	files  map[string]File
	known  bool      // it has listed its files
	usable bool      // the last request succeeded
	retry  time.Time // when it is asked again, if it is not usable
	down   time.Time // since when it has not listed its files; zero: it has
}

func (p *peer) listed(files map[string]File) {
	*p = peer{files: map[string]File{}, known: true, usable: true}
	maps.Copy(p.files, files)
}

func (p *peer) counts(now time.Time) bool { return p.down.IsZero() || now.Sub(p.down) < awayFor }

// placement decides which file of a node is copied where. It does no I/O.
type placement struct {
	files   map[string]File // of this node, without the expired ones
	changed map[string]bool // those that have grown since the start
	order   []string        // the nodes that may keep copies, the preferred one first
	peers   map[string]*peer
}

func (p *placement) peer(node string) *peer {
	if p.peers[node] == nil {
		p.peers[node] = &peer{files: map[string]File{}}
	}
	return p.peers[node]
}

// received notes that a copy has grown by what another node sent.
func (p *placement) received(from string, f File) {
	p.files[f.Name], p.changed[f.Name] = f, true
	if sender := p.peer(from); sender.files[f.Name].Size < f.Size {
		sender.files[f.Name] = f
	}
}

// urgent reports whether records may be waiting for the copy of a file.
func (p *placement) urgent(f File) bool { return f.Own && p.changed[f.Name] }

// next returns the file to copy now, with the size 0 if there is none, and the nodes that have the
// other files. published are the holders as of the last status: one that has been down since
// this node's start is trusted to have what it had.
func (p *placement) next(published []string, now time.Time) (next File, holders []string) {
	trusted := slices.DeleteFunc(slices.Clone(published), func(node string) bool {
		return !slices.Contains(p.order, node) || p.peer(node).known || !p.peer(node).counts(now)
	})
	for _, f := range p.files {
		switch node := p.holder(f, now); {
		case node != "":
			holders = append(holders, node)
		case len(trusted) > 0 && !p.changed[f.Name]:
			holders = append(holders, trusted...)
		case p.urgent(f) == p.urgent(next) && f.Name > next.Name, p.urgent(f) && !p.urgent(next):
			next = f
		}
	}
	slices.Sort(holders)
	return next, slices.Compact(holders)
}

// holder returns a node that has all of a file, one that is up if possible.
func (p *placement) holder(f File, now time.Time) (found string) {
	for _, node := range p.order {
		switch peer := p.peer(node); {
		case !peer.counts(now) || !peer.files[f.Name].covers(f):
		case peer.down.IsZero():
			return node
		default:
			found = node
		}
	}
	return found
}

// target returns the usable node that has the most of a file, or "".
func (p *placement) target(f File) (best string) {
	most := int64(-1)
	for _, node := range p.order {
		if peer := p.peer(node); peer.usable && peer.files[f.Name].Size > most {
			best, most = node, peer.files[f.Name].Size
		}
	}
	return best
}
