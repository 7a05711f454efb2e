package ladder

import (
	"slices"
	"strings"
)

// visit is a request at a worker.
type visit struct{ worker, fromTag, cseq string }

// placeServer makes peer a server if it is outside and talks to an I- or S-CSCF, which
// no phone does. A detour through a server stays in its half of the call.
func (f *fold) placeServer(h head, peer, cscf *end) {
	if peer.kind != "" || cscf.kind != scscf && cscf.kind != icscf {
		return
	}
	peer.kind, peer.side = server, middle
	worker := cscf.party.Worker
	if i, ok := f.marks[mark{what: cscf.way, text: h.branch}]; ok {
		cscf.side = f.lanes[i].side
	} else if s, ok := f.reached[visit{worker, h.fromTag, h.cseq}]; ok {
		cscf.side = s
	} else if i := slices.IndexFunc(f.lanes, func(x lane) bool { return x.Kind == cscf.kind && x.now == worker }); i >= 0 {
		cscf.side = f.lanes[i].side
	} else if cscf.kind == scscf && len(f.lanes) == 0 {
		cscf.side = left
	}
}

// serverLane finds the lane of a server by its address, or makes one.
func (f *fold) serverLane(e end, transport string) int {
	address := e.party.Address
	i := f.find(e, address)
	if i < 0 && e.way == "sends" && transport == "tcp" { // it connects from any port
		host := address[:strings.LastIndex(address, ":")+1]
		i = slices.IndexFunc(f.lanes, func(x lane) bool { return x.Kind == server && strings.HasPrefix(x.now, host) })
	}
	if i < 0 {
		i = f.add(e, address)
	}
	return i
}
