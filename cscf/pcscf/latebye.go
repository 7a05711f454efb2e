package pcscf

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// A phone may reconnect long after the transaction of its BYE has timed out, and would stay in
// the call. So the P-CSCF answers for it, stores the BYE, and sends it when the phone is back.

const (
	byePrefix   = "bye/"
	byeVersion  = 1
	byeLifetime = 2 * time.Minute
	byePoll     = time.Second      // for a new flow
	byeRetry    = 10 * time.Second // over the same flow: only the way to its front may have been lost
	maxByeBytes = 16 << 20         // of a group
)

// lateBye is used by one timer or transaction at a time.
type lateBye struct {
	key     string
	binding uint64
	request *sipmsg.Message // without Via
	sips    bool
	size    int64
	until   time.Time

	failed   sipmsg.Flow
	failedAt time.Time
}

// byteBudget bounds the stored BYEs.
type byteBudget struct{ used atomic.Int64 }

func (b *byteBudget) take(n int64) bool {
	if b.used.Add(n) <= maxByeBytes {
		return true
	}
	b.used.Add(-n)
	return false
}

// deferBye takes over a BYE that could not be sent to a phone as m, and answers it. It returns
// false for other requests, and if there is no room.
func (c *CSCF) deferBye(r *transaction.Request, m *sipmsg.Message, b *binding) bool {
	if m.Method() != "BYE" || c.cfg.Do == nil {
		return false
	}
	var w packed.Writer
	w.Number(byeVersion)
	w.Fixed(b.ID)
	w.Bool(needsTLS(r.Message))
	w.Text(string(m.Bytes()))
	record := ha.Record{
		Key:   fmt.Sprintf("%s%x/%x", byePrefix, b.ID, idOf(m.CallID(), m.FromTag()+" "+m.ToTag())),
		Value: w.Piece().Bytes(), Expires: time.Now().Add(byeLifetime),
	}
	if !c.loadBye(record) {
		return false
	}
	layer := r.Layer()
	resume := layer.Hold(m.CallID())
	c.store.Put(c.cfg.Group, record.Key, record.Value, record.Expires, func(error) { // memory has it in any case
		layer.Env().Post(func() { resume(nil) })
	})
	ok := r.Message.Response(200, "", "")
	c.passSDP(layer, ok, alg.FromAccess, b.edge(b.Flow))
	r.Pass(ok)
	return true
}

// loadBye begins to wait for the phone of a stored BYE.
func (c *CSCF) loadBye(r ha.Record) bool {
	in := packed.Of(r.Value).Read()
	if in.Number() != byeVersion {
		return false
	}
	bye := &lateBye{key: r.Key, binding: in.Fixed(), sips: in.Bool(), size: int64(len(r.Value)), until: r.Expires}
	m, err := sipmsg.Parse([]byte(in.Text()))
	if err = cmp.Or(in.Err(), err); err != nil {
		c.log.Error("load a BYE", "key", r.Key, "err", err)
		return false
	}
	if !c.byeBytes.take(bye.size) {
		return false
	}
	m.Remove(sipmsg.ViaHeader)
	bye.request = m
	c.awaitPhone(bye)
	return true
}

func (c *CSCF) awaitPhone(bye *lateBye) {
	c.core.After(byePoll, func() {
		b, now := c.table.binding(bye.binding), time.Now()
		switch {
		case c.stopped.Load():
		case b == nil || now.After(bye.until):
			c.forgetBye(bye)
		case b.Flow == bye.failed && now.Sub(bye.failedAt) < byeRetry, bye.sips && !b.Flow.Transport.Secure():
			c.askSuccessor(b, nil)
			c.awaitPhone(bye)
		default:
			c.sendBye(bye, b.Flow)
		}
	})
}

func (c *CSCF) sendBye(bye *lateBye, flow sipmsg.Flow) {
	c.cfg.Do(bye.request.CallID(), func(l *transaction.Layer, err error) {
		if err != nil {
			c.awaitPhone(bye)
			return
		}
		l.Exchange(bye.request.Clone(), transaction.Peer{Flow: flow}, func(resp *sipmsg.Message, _ transaction.Peer) {
			if resp != nil {
				c.forgetBye(bye)
				return
			}
			bye.failed, bye.failedAt = flow, time.Now()
			c.awaitPhone(bye)
		})
	})
}

func (c *CSCF) forgetBye(bye *lateBye) {
	if c.byeBytes.used.Add(-bye.size); !c.stopped.Load() {
		c.store.Delete(c.cfg.Group, bye.key, nil)
	}
}
