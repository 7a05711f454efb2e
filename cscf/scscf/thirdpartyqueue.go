package scscf

import (
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/routing/peering"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const (
	thirdPartyPrefix = "third-party/"
	thirdPartyLife   = 5 * time.Minute // of a record: longer than any failover
	thirdPartyPause  = 200 * time.Millisecond
	maxThirdParty    = 16 << 20 // bytes of the pending requests of a group
)

// pendingRegister is a third-party REGISTER without a final response. It is a record, so
// that the standby sends it again after a failover.
type pendingRegister struct {
	IMPI      string `cbor:"1,keyasint"`
	Identity  string `cbor:"2,keyasint"`
	Server    string `cbor:"3,keyasint"`
	Terminate bool   `cbor:"4,keyasint,omitempty"` // a failure de-registers the user
	Request   []byte `cbor:"5,keyasint"`
}

func (p *pendingRegister) key() string {
	k := hashOf(p.Identity, p.Server)
	return thirdPartyPrefix + hex.EncodeToString(k[:])
}

// thirdPartyQueue has one transaction at a time for an identity and a server (RFC 3261
// §10.2). Of the requests that wait behind it, only the last is sent.
type thirdPartyQueue struct {
	c *CSCF

	mu     sync.Mutex
	latest map[string]*pendingRegister
	bytes  int
}

func (q *thirdPartyQueue) add(p pendingRegister) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes+len(p.Request) > maxThirdParty {
		q.c.counters.Inc("third_party_register_dropped")
		return
	}
	q.c.store.Put(q.c.cfg.Group, p.key(), must(cbor.Marshal(p)), time.Now().Add(thirdPartyLife), nil)
	q.enqueue(&p)
}

func (q *thirdPartyQueue) load(r ha.Record) error {
	var p pendingRegister
	if err := cbor.Unmarshal(r.Value, &p); err != nil {
		return fmt.Errorf("decode a third-party REGISTER: %w", err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.enqueue(&p)
	return nil
}

// enqueue is called with mu held.
func (q *thirdPartyQueue) enqueue(p *pendingRegister) {
	if earlier := q.latest[p.key()]; earlier != nil {
		q.bytes -= len(earlier.Request)
	} else {
		q.sendAfter(0, p)
	}
	q.latest[p.key()] = p
	q.bytes += len(p.Request)
}

func (q *thirdPartyQueue) sendAfter(d time.Duration, p *pendingRegister) {
	q.c.core.After(d, func() {
		if q.c.stopped.Load() {
			return
		}
		// The responses to a REGISTER come to the shard of its address-of-record.
		q.c.cfg.Do(p.Identity, func(l *transaction.Layer, notServing error) {
			if notServing != nil {
				q.sendAfter(thirdPartyPause, p)
			} else if err := q.send(l, p); errors.Is(err, peering.ErrResolving) {
				q.sendAfter(thirdPartyPause, p)
			} else if err != nil {
				q.finish(p, err)
			}
		})
	})
}

func (q *thirdPartyQueue) send(l *transaction.Layer, p *pendingRegister) error {
	m, err := sipmsg.Parse(p.Request)
	if err != nil {
		return err
	}
	hops, err := q.c.peers.NextHops(q.c.core.State(), q.c.cfg.Group, m)
	if err != nil {
		return err
	}
	m.Remove(sipmsg.ViaHeader)
	q.c.counters.Inc("third_party_register")
	q.try(l, p, m, hops)
	return nil
}

// try sends to the addresses of a server in turn, until one is available (RFC 3263 §4.3).
func (q *thirdPartyQueue) try(l *transaction.Layer, p *pendingRegister, m *sipmsg.Message, hops []transaction.Peer) {
	l.Send(m.Clone(), hops[0], func(status int) {
		q.c.peers.Report(hops[0].Flow.Remote, !serverUnavailable(status))
		if serverUnavailable(status) && len(hops) > 1 && !q.c.stopped.Load() {
			q.try(l, p, m, hops[1:])
			return
		}
		var err error
		if status == 408 || status/100 == 5 {
			err = fmt.Errorf("status %d", status)
		}
		q.finish(p, err)
	})
}

// finish ends a transaction, and starts that of a later request.
func (q *thirdPartyQueue) finish(p *pendingRegister, err error) {
	c := q.c
	if c.stopped.Load() {
		return
	}
	c.recordServerResult(p.Server, err)
	if err != nil {
		c.counters.Inc("third_party_register_failed")
		if c.quiet() {
			c.log.Warn("third-party REGISTER failed", "server", p.Server, "user", p.Identity, "terminate", p.Terminate, "err", err)
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if next := q.latest[p.key()]; next != p {
		q.sendAfter(0, next)
		return
	}
	delete(q.latest, p.key())
	q.bytes -= len(p.Request)
	c.store.Delete(c.cfg.Group, p.key(), nil)
	if err != nil && p.Terminate { // TS 24.229 §5.4.1.7
		go func() {
			if _, err := c.deregister(p.IMPI, document.Rejected); err != nil {
				c.log.Warn("de-register after a failed third-party REGISTER", "user", p.IMPI, "err", err)
			}
		}()
	}
}
