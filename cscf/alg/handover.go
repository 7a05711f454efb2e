package alg

import (
	"bytes"
	"errors"
	"time"

	"bellwether/controller/state"
	"bellwether/media/relay/control"
)

// A resume state reserves SRTP indexes. So a session belongs to one gateway at a time, only
// that gateway's states are stored, and it learns when they are safe.

const (
	resumeWait  = 250 * time.Millisecond // of a poll, for the store
	resumeRetry = time.Second            // after which a state that is not safe is written again
)

// errNotHolder makes a gateway poll again, until its cluster state and ours agree.
var errNotHolder = errors.New("answer the media gateway's poll: another gateway has the service address")

// handOver gives all sessions at an address to the gateway of a poll. It returns nil unless
// that holds the address. Otherwise the poll counts as waiting, until endPoll.
func (a *ALG) handOver(p control.Poll) *host {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g, _ := a.cfg.State().Group(p.Host); p.Host != 0 && (g.Kind != state.PCSCF || g.ID == a.cfg.Group) {
		return nil
	}
	h := a.hostOf(p.Host)
	if h.site.Holder() != p.Node {
		return nil
	}
	h.waiting++
	if h.gateway != p.Gateway {
		h.gateway, h.polls = p.Gateway, 0
	} else if p.Instance == h.position.Instance {
		return h
	}
	for _, g := range h.live {
		if g.Gateway != p.Gateway {
			g.Gateway = p.Gateway
			g.Handovers++ // stored with the gateway's first resume state
			g.resumeSafe = nil
			g.handOverKeys()
			h.publish(g.ID)
		}
	}
	return h
}

// storeResumes takes the resume states of a poll. It returns the sessions whose state is
// not safe when the gateway has to get its reply.
func (a *ALG) storeResumes(h *host, p control.Poll) (unstored []string) {
	if len(p.Resume) == 0 {
		return nil
	}
	writes, changed := a.writeResumes(h, p)
	timeout, waiting := time.After(resumeWait), changed != nil
	for id, safe := range writes {
		if waiting {
			select {
			case <-safe:
			case <-changed:
			case <-a.stopped:
			case <-timeout:
				waiting = false
			}
		}
		if !isClosed(safe) {
			unstored = append(unstored, id)
		}
	}
	return unstored
}

// writeResumes returns a channel for each state, which is closed when it is safe. changed
// is closed at the next revision, and nil if the gateway is behind.
func (a *ALG) writeResumes(h *host, p control.Poll) (writes map[string]chan struct{}, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	current := p.Gateway == h.gateway && p.Number >= h.polls // else a later poll has overtaken it
	if current {
		h.polls = p.Number
	}
	writes = map[string]chan struct{}{}
	for id, resume := range p.Resume {
		g := h.live[id]
		if writes[id] = nil; g == nil || g.unauthenticated || !current || p.Handovers[id] != g.Handovers && p.Gateway != 0 {
			continue
		}
		if g.resumeSafe == nil || !bytes.Equal(resume, g.Resume) || !isClosed(g.resumeSafe) && time.Since(g.storedAt) >= resumeRetry {
			a.writeResume(g, resume)
		}
		writes[id] = g.resumeSafe
	}
	return writes, h.nextRevision(p)
}

// writeResume waits for the disk where the relay encrypts, since a call can outlast a power cut.
func (a *ALG) writeResume(g *leg, resume []byte) {
	safe := make(chan struct{})
	g.Resume, g.resumeSafe = resume, safe
	a.put(g, g.encode(), g.encrypts(), func(err error) {
		if err == nil {
			close(safe)
		}
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
