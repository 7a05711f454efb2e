//go:build !race || soak

package sim

import (
	"slices"
	"time"

	"bellwether/controller/machine/virtual"
)

func (o *operation) runningNodes() []*node {
	return slices.DeleteFunc(slices.Clone(o.all), func(n *node) bool { return !n.runs() })
}

// struck gives the product its time to notice a fault.
func (o *operation) struck() {
	o.whole = false
	time.Sleep(noticeWithin)
}

func (o *operation) suffer(n *node, b breakage) {
	if n.runs() {
		o.repairs = append(o.repairs, b(n))
		o.struck()
	}
}

// atServer is a fault that a witness cannot have.
func atServer(b breakage) func(*operation, *node) {
	return func(o *operation, n *node) {
		if !n.cfg.Witness() {
			o.suffer(n, b)
		}
	}
}

// blockPort draws whether the rule also drops the machine's own packets.
func (o *operation) blockPort(n *node) {
	loopback := o.random.IntN(2) == 0
	if !loopback && n.runs() {
		o.blockedOutside[n] = time.Now()
	}
	atServer(filtered(virtual.Filter{UDP: []uint16{n.proxy().Port()}, Loopback: loopback}))(o, n)
}

func (o *operation) losePackets(n *node) {
	o.lossy[n] = o.lossy[n] || n.runs()
	atServer(lossyLink)(o, n)
}

func (o *operation) cutPower(n *node) {
	o.suffer(n, func(n *node) func() {
		n.powerOff()
		return func() {} // the operator starts it
	})
}

func (o *operation) reboot(n *node) {
	o.suffer(n, func(n *node) func() {
		n.powerOff()
		n.boot()
		return func() {}
	})
}

func (o *operation) isolate(n *node) {
	o.suffer(n, func(n *node) func() {
		for _, other := range o.others(n) {
			o.cut(n.host, other.host)
		}
		return o.net.Restore
	})
}

// clone leaves a lone node out, since no other node could refuse its twin.
func (o *operation) clone(n *node, renumbered bool) {
	if len(o.all) == 1 {
		return
	}
	o.suffer(n, func(n *node) func() {
		twin := n.clone(renumbered)
		twin.boot()
		return twin.powerOff
	})
}

// destroyDisk leaves the last server with the data alone: nobody could tell what it had.
func (o *operation) destroyDisk(n *node, destroy func()) {
	rest := slices.DeleteFunc(slices.Clone(o.keepers), func(k *node) bool { return k == n })
	if len(rest) == 0 || o.lost[n] {
		return
	}
	o.keepers = rest
	if !n.cfg.Witness() {
		if !o.copiedTwice {
			o.restartPhones()
		}
		o.copiedTwice = false
		o.ledger.diskLost(n)
	}
	destroy()
	o.struck()
}

func (o *operation) goBack(n *node) {
	if s, ok := o.snapshots[n]; ok {
		o.destroyDisk(n, func() {
			n.goBackTo(s)
			n.boot()
		})
	}
}

func (o *operation) wipe(n *node) {
	o.destroyDisk(n, func() {
		n.wipe()
		n.boot()
	})
}

// lose ends a machine for good.
func (o *operation) lose(n *node) {
	o.destroyDisk(n, func() {
		n.goBackTo(snapshot{})
		o.lost[n] = true
	})
}
