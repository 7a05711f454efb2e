package ibcf

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/ha"
)

const (
	callPrefix      = "trunk-call/"
	transportPrefix = "trunk-transport/" // what DNS chose for a trunk, for a successor without DNS

	ringLifetime    = 5 * time.Minute // since the last response; longer than Timer C
	sessionLifetime = 12 * time.Hour  // without a session timer
	sessionSlack    = 30 * time.Second
	ackTimeout      = 40 * time.Second // the callee retransmits its 2xx for 32 s, and should then hang up itself
	linger          = 32 * time.Second // for retransmissions, and for refreshes that a failover delayed
)

// Headers need not be UTF-8.
var decoder, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// volatileStore can promise a record when the standby has it, without waiting for the disk.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

// save stores a call, and holds back the call's messages until then.
func (b *IBCF) save(l *transaction.Layer, c *call) {
	switch now := time.Now(); {
	case c.ended():
		b.calls.seize(c, channel{}, 0)
		b.releaseMedia(c)
		b.renewCallbacks(c)
		c.Expires = now.Add(linger)
	case c.Status == 0:
		c.Expires = now.Add(ringLifetime)
	}
	b.trunkOf(c, c.Channel.Trunk)
	b.setRingback(l, c)
	b.followCoreLeg(l, c)
	c.Shown = b.alg.Shown(c.CallID, b.channelEdge(c))
	b.expireAfter(c, time.Until(c.Expires))
	value, _ := cbor.Marshal(c) // no field of a call can fail
	put := b.env.Store.Put
	if v, ok := b.env.Store.(volatileStore); ok && !b.cfg.SyncCalls {
		put = v.PutVolatile
	}
	resume := c.hold(l)
	put(b.env.Group.ID, callPrefix+c.ID, value, c.Expires.Add(linger), func(err error) {
		if errors.Is(err, ha.ErrNotServing) {
			err = transaction.ErrDeposed
		}
		l.Env().Post(func() { resume(err) })
	})
}

// load reads the calls from the store, and returns the records under transportPrefix.
func (b *IBCF) load() map[string]string {
	transports := make(map[string]string)
	if !b.hasTrunks(b.env.State()) {
		return transports
	}
	var lost []string
	b.env.Store.Range(b.env.Group.ID, func(r ha.Record) bool {
		if name, ok := strings.CutPrefix(r.Key, transportPrefix); ok {
			transports[name] = string(r.Value)
		}
		if strings.HasPrefix(r.Key, connectionPrefix) {
			b.connections.load(r)
		}
		if strings.HasPrefix(r.Key, callbackPrefix) {
			b.callbacks.load(r)
		}
		if !strings.HasPrefix(r.Key, callPrefix) {
			return true
		}
		c := new(call)
		if err := decoder.Unmarshal(r.Value, c); err != nil || len(c.Legs) == 0 {
			b.env.Log.Error("load a trunk call", "key", r.Key, "err", err)
			return true
		}
		if c.Status == 0 && b.cfg.Site != nil { // a PN has lost the transactions, so no answer can come
			lost = append(lost, r.Key)
			return true
		}
		c.rebase(r)
		for _, g := range c.Legs {
			if g.CallID = cmp.Or(g.Joined, c.CallID); g.Joined != "" && !g.ofTransfer() {
				b.joins.add(g.Joined, g.RemoteTag, c.CallID)
			}
		}
		if b.calls.add(c) {
			b.calls.noteCoreLegs(c)
			if b.trunkOf(c, c.Channel.Trunk); !c.ended() {
				b.calls.charge(c, 0)
				b.alg.SetShown(c.CallID, b.channelEdge(c), c.Shown)
			}
			b.expireAfter(c, max(time.Until(c.Expires), linger))
			if c.Refresh != 0 {
				b.refreshLater(c)
			}
			if t := c.Transfer; t != nil && t.Waits {
				b.callLater(c, t)
			}
			for _, g := range c.Legs {
				if g.Offer != nil || g.ByeDue || g.NotifyDue != nil || c.isLeftBehind(g) { // the request may not have left
					b.repeatLater(c, g)
				}
			}
		}
		return true
	})
	for _, key := range lost {
		b.env.Store.Delete(b.env.Group.ID, key, nil)
	}
	return transports
}

func (b *IBCF) expireAfter(c *call, d time.Duration) {
	b.calls.setTimer(c, b.env.After(d, func() {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			switch {
			case b.ctx.Err() != nil:
			case err != nil || time.Now().Before(c.Expires):
				b.expireAfter(c, max(time.Until(c.Expires), time.Second))
			case c.Emergency && c.Status != 0 && !c.ended():
				c.Expires = time.Now().Add(sessionLifetime)
				b.save(l, c)
			case slices.ContainsFunc(c.Legs, func(g *leg) bool { return g.State == confirmed }):
				b.release(l, c, cmp.Or(c.Cause, release.SessionExpired))
			default:
				b.releaseMedia(c)
				b.calls.remove(c)
				b.env.Store.Delete(b.env.Group.ID, callPrefix+c.ID, nil)
			}
		})
	}))
}

// callersInterval is the session interval that the S-CSCF puts into a 2xx without one: that of
// the request, if its sender can refresh (RFC 4028 §8.2).
func callersInterval(request *sipmsg.Message) time.Duration {
	if interval, _ := ua.SessionExpires(request); ua.Supports(request, "timer") {
		return interval
	}
	return 0
}

// refreshSession takes a 2xx to an INVITE or UPDATE (RFC 4028 §7.2), and the request's callersInterval.
func (c *call) refreshSession(m *sipmsg.Message, requested time.Duration) {
	lifetime := sessionLifetime
	granted, _ := ua.SessionExpires(m)
	if interval := cmp.Or(granted, requested); interval > 0 && !c.Emergency {
		lifetime = min(interval+sessionSlack, 2*sessionLifetime)
	}
	c.Expires = time.Now().Add(lifetime)
}
