package alg

import (
	"time"

	"bellwether/controller/state"
	"bellwether/media/codec"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// pollGrace is how soon after a reply a gateway that is up polls again.
const pollGrace = 2 * time.Second

// host is a service address at which the ALG can have sessions, with the gateway that holds it.
// ALG.mu guards it.
type host struct {
	group  state.GroupID // that lends the ports; 0 for the ALG's own address
	site   Site
	live   map[string]*leg // by ID
	codecs *codec.Budget

	gateway  uint64 // control.Poll.Gateway of the one that has the sessions
	polls    uint64 // the number of its last poll with resume states
	position control.Position
	changes  []string      // the IDs that the latest revisions changed
	changed  chan struct{} // closed at the next revision; nil if no poll waits
	waiting  int           // polls
	answered time.Time

	// See control.Poll.
	node            string
	others          int
	codecsDown, amr bool

	checked  time.Time // by endUnrelayed
	refused  session.Refusals
	borrowed borrowed
}

// hostOf returns the host of leg.Host or control.Poll.Host.
func (a *ALG) hostOf(group state.GroupID) *host {
	h := a.hosts[group]
	if h != nil {
		return h
	}
	h = &host{group: group, site: a.cfg.Site, live: map[string]*leg{}, codecs: a.cfg.Codecs, position: control.Position{Instance: nonZero()}}
	if group != 0 {
		_, left := a.cfg.Codecs.Balance() // until the host tells its own
		h.site, h.codecs = groupSite{group, a.cfg.State}, &codec.Budget{Limit: left}
	}
	a.hosts[group] = h
	return h
}

// polled reports whether the holder of the address would get a new session at once.
func (h *host) polled() bool {
	return (h.waiting > 0 || time.Since(h.answered) < pollGrace) && h.node == h.site.Holder()
}

// load counts the sessions of all ALGs at the gateway.
func (h *host) load() int { return h.others + len(h.live) }
