package pn

import (
	"log/slog"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

const (
	// maxCalls bounds the call records of a PN: those of calls in progress, and those that
	// wait for the cluster.
	maxCalls = 200_000
	// callTimeout ends the record of a call whose BYE has not come by.
	callTimeout = 12 * time.Hour
	callsGroup  = 1
)

// Calls keeps the records of the calls that phones begin at this PN, from the final
// response until the cluster has them. In the store, a record's key is its ID, followed
// for a call in progress by a space and the dialog's ID. A nil *Calls keeps nothing.
type Calls struct {
	log   *slog.Logger
	ended chan struct{} // capacity 1

	mu       sync.Mutex
	store    ha.Store
	open     map[string]cdr.Record // by dialogID
	complete [][]byte              // encoded, the oldest first
	trouble  string                // that was logged last
}

// NewCalls returns no records. Open must follow.
func NewCalls(log *slog.Logger) *Calls {
	return &Calls{log: log, ended: make(chan struct{}, 1), open: map[string]cdr.Record{}}
}

// Open reads the records of a store. A later call replaces a store that has failed, and
// writes what that has missed.
func (c *Calls) Open(store ha.Store) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.store == nil {
		c.load(store)
	}
	c.store, c.trouble = store, ""
	missing := map[string]cdr.Record{}
	for _, value := range c.complete {
		r, _ := cdr.Decode(value)
		missing[r.ID] = r
	}
	for dialog, r := range c.open {
		if _, ended := missing[r.ID]; ended { // the PN stopped between the two writes of end
			delete(c.open, dialog)
		} else {
			missing[r.ID+" "+dialog] = r
		}
	}
	store.Range(callsGroup, func(stored ha.Record) bool {
		if _, ok := missing[stored.Key]; !ok {
			store.Delete(callsGroup, stored.Key, nil)
		}
		delete(missing, stored.Key)
		return true
	})
	for key, r := range missing {
		c.write(key, r)
	}
}

func (c *Calls) load(store ha.Store) {
	store.Range(callsGroup, func(stored ha.Record) bool {
		r, err := cdr.Decode(stored.Value)
		if _, dialog, open := strings.Cut(stored.Key, " "); err != nil {
			c.log.Error("read a call record", "err", err)
		} else if open {
			c.open[dialog] = r
		} else {
			c.complete = append(c.complete, stored.Value)
		}
		return true
	})
}

func dialogID(callID, callerTag, calleeTag string) string {
	return clip(callID) + " " + clip(callerTag) + " " + clip(calleeTag)
}

// clip returns a copy of a phone's text that fits into a record.
func clip(s string) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), cdr.MaxText)], "?"))
}

// answered records an INVITE by its first final response. callee may be "".
func (c *Calls) answered(invite, resp *sipmsg.Message, caller, callee, pn string, start, now time.Time) {
	from, _ := invite.From()
	r := cdr.Record{
		ID: cdr.NewID(), CallID: clip(invite.CallID()), From: clip(from.URI), To: clip(invite.RequestURI()), Caller: clip(caller),
		Half: "orig", Start: start, Status: resp.Status(), Workers: []string{pn}, Emergency: emergency.IsAlternative(resp),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch dialog := dialogID(r.CallID, invite.FromTag(), resp.ToTag()); {
	case len(c.open)+len(c.complete) >= maxCalls:
		c.report("too many are queued for the cluster")
	case r.Status == 487:
		r.End, r.Outcome = now, cdr.Cancelled
		c.finish(r)
	case r.Status >= 300:
		r.End, r.Outcome = now, cdr.Refused
		c.finish(r)
	default:
		c.end(dialog, cdr.Network, now) // two phones cannot merge their calls into one record
		r.Answer, r.Callee = now, clip(callee)
		c.open[dialog] = r
		c.write(r.ID+" "+dialog, r)
	}
}

// bye ends the record of a BYE's dialog, if it is here.
func (c *Calls) bye(m *sipmsg.Message, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end(dialogID(m.CallID(), m.FromTag(), m.ToTag()), cdr.Caller, now)
	c.end(dialogID(m.CallID(), m.ToTag(), m.FromTag()), cdr.Callee, now)
}

// expire ends the records whose BYE is overdue.
func (c *Calls) expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for dialog, r := range c.open {
		if now.Sub(r.Answer) > callTimeout {
			c.end(dialog, cdr.Network, now)
		}
	}
}

// end completes the record of a call in progress. Without a BYE its duration is 0.
func (c *Calls) end(dialog, by string, now time.Time) {
	r, ok := c.open[dialog]
	if !ok {
		return
	}
	r.End, r.EndedBy, r.Outcome = now, by, cdr.Expired
	if by != cdr.Network {
		r.Outcome, r.Duration = cdr.Answered, max(0, now.Sub(r.Answer).Round(time.Millisecond).Seconds())
	}
	delete(c.open, dialog)
	c.finish(r)
	c.store.Delete(callsGroup, r.ID+" "+dialog, nil)
}

func (c *Calls) finish(r cdr.Record) {
	c.complete = append(c.complete, c.write(r.ID, r))
	select {
	case c.ended <- struct{}{}:
	default:
	}
}

func (c *Calls) write(key string, r cdr.Record) []byte {
	value := r.Encode()
	c.store.Share(callsGroup, key, value, time.Time{}, func(err error) {
		if err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.report(err.Error())
		}
	})
	return value
}

func (c *Calls) report(cause string) {
	if cause != c.trouble {
		c.trouble = cause
		c.log.Error("call records are not stored", "cause", cause)
	}
}

// count counts the records of calls in progress, and the complete ones.
func (c *Calls) count() (open, complete int) {
	if c == nil {
		return 0, 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open), len(c.complete)
}

// oldest returns up to n complete records.
func (c *Calls) oldest(n int) [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.complete[:min(n, len(c.complete))]
}

// delivered forgets the n oldest complete records.
func (c *Calls) delivered(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, value := range c.complete[:n] {
		r, _ := cdr.Decode(value)
		c.store.Delete(callsGroup, r.ID, nil)
	}
	c.complete, c.trouble = c.complete[n:], ""
}
