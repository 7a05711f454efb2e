package workerproc

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"bellwether/controller/link"
)

// detourFor is after what time the direct way of a link counts as worth another try.
const detourFor = time.Minute

// errRelayed marks the end of a relayed link, which says nothing about the direct way.
var errRelayed = errors.New("relayed")

// ways are the nodes that are reached by way of another one, and by which. The own
// front watches the ways between nodes; it cannot see a cut that only links of this
// process have, as by a firewall.
type ways struct {
	steer func(ways map[string]string)
	leave func(relay string)

	mu        sync.Mutex // held while steer is called
	told, own map[string]string
}

// tell takes what the own front has found.
func (w *ways) tell(told map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.told
	w.told = told
	w.apply()
	for node, via := range told {
		if via != "" && before[node] == "" { // a link that it relays is cut, too
			w.abandon(node)
		}
	}
}

// set has a node reached by way of another one, unless the front knows better; "" ends that.
func (w *ways) set(node, via string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.own == nil {
		w.own = map[string]string{}
	}
	w.own[node] = via
	w.apply()
}

// avoid ends this process's detours through a silent node.
func (w *ways) avoid(relay string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.abandon(relay)
}

// abandon is avoid with mu held.
func (w *ways) abandon(relay string) {
	maps.DeleteFunc(w.own, func(_, via string) bool { return via == relay })
	w.apply()
	w.leave(relay)
}

func (w *ways) apply() {
	all := map[string]string{}
	maps.Copy(all, w.own)
	maps.Copy(all, w.told)
	w.steer(all)
}

// detour decides whether the link to a node goes round. One that fell silent is tried
// so once: if the node itself is silent, that fails, too. A link that cannot be dialled
// to a node in service is tried both ways in turn.
type detour struct {
	links  *links
	node   string
	timer  *time.Timer // ends it; nil: the link goes directly
	helped bool        // the last link went round
}

// after takes how an attempt ended, and chooses the way of the next one.
func (d *detour) after(linked bool, err error) {
	if linked && !errors.Is(err, errRelayed) {
		d.end() // if there was a detour, it was abandoned during the dial
	}
	if d.timer != nil {
		d.helped = linked
		d.end()
		return
	}
	own := d.links.p.cfg.Node.Name
	if d.helped = d.helped && !linked; d.node == own || errors.Is(err, errRelayed) || !d.helped && !errors.Is(err, link.ErrSilent) && !d.filtered(err) {
		return
	}
	var linkedNodes []string
	for _, f := range d.links.fronts() {
		linkedNodes = append(linkedNodes, f.node)
	}
	relays := append(linkedNodes, d.links.nodes()...) // a link to the relay may be about to return
	// A relay that is itself reached by a detour comes last: the cause may have ended a minute ago.
	for _, via := range append(slices.DeleteFunc(slices.Clone(relays), d.links.cut), relays...) {
		if via != own && via != d.node {
			d.links.ways.set(d.node, via)
			d.timer = time.AfterFunc(detourFor, func() { d.links.ways.set(d.node, "") })
			return
		}
	}
}

// filtered reports whether a dial timed out although the node holds a service address,
// which a dead node would have lost by then.
func (d *detour) filtered(err error) bool {
	for range d.links.p.State().HeldBy(d.node) {
		return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	}
	return false
}

func (d *detour) end() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
		d.links.ways.set(d.node, "")
	}
}
