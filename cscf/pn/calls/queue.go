package calls

import (
	"cmp"
	"log/slog"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/ha"
)

const (
	// maxCalls bounds the call records of a PN: those of calls in progress, and those that
	// wait for a file or for the cluster.
	maxCalls = 200_000
	// callTimeout ends the record of a call whose BYE has not come by.
	callTimeout = 12 * time.Hour
	callsGroup  = 1
)

// noBye ends a record as expired, at the time when its call was last known to be up.
var noBye = ending{By: cdr.Network}

// Queue keeps the records of the calls that begin at this PN, from the final response until
// a file or the cluster has them. In the store, a record's key is its ID, followed
// for a call in progress by a space and the dialog's ID. The End of such a record is when the call was
// last known to be up, if that was after its answer. A nil *Calls keeps nothing.
type Queue struct {
	log   *slog.Logger
	ended chan struct{} // capacity 1

	mu       sync.Mutex
	store    ha.Store
	open     map[string]cdr.Record // by dialogID
	complete [][]byte              // encoded, the oldest first
	trouble  string                // that was logged last
}

// NewQueue returns no records. Open must follow.
func NewQueue(log *slog.Logger) *Queue {
	return &Queue{log: log, ended: make(chan struct{}, 1), open: map[string]cdr.Record{}}
}

// Open reads the records of a store. A later call replaces a store that has failed, and
// writes what that has missed.
func (c *Queue) Open(store ha.Store) {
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

func (c *Queue) load(store ha.Store) {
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

func DialogID(callID, callerTag, calleeTag string) string {
	return cdr.Clip(callID) + " " + cdr.Clip(callerTag) + " " + cdr.Clip(calleeTag)
}

// Add takes a record of Half.RecordOf.
func (c *Queue) Add(dialog string, r cdr.Record) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case len(c.open)+len(c.complete) >= maxCalls:
		c.report("too many are queued")
	case r.Answer.IsZero():
		c.finish(r)
	default:
		c.end(dialog, noBye) // two phones cannot merge their calls into one record
		c.open[dialog] = r
		c.write(r.ID+" "+dialog, r)
	}
}

// bye ends the record of a dialog, if it is here.
func (c *Queue) bye(dialog string, e ending) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end(dialog, e)
	c.end(dialog+DivertedLeg, e)
}

// confirm notes that a call was up at a time, if its record is here.
func (c *Queue) confirm(dialog string, at time.Time) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, leg := range [...]string{dialog, dialog + DivertedLeg} {
		if r, ok := c.open[leg]; ok && at.After(r.End) && at.After(r.Answer) {
			r.End = at
			c.open[leg] = r
			c.write(r.ID+" "+leg, r)
		}
	}
}

// expire ends the records that have waited for their BYE for timeout.
func (c *Queue) expire(now time.Time, timeout time.Duration) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for dialog, r := range c.open {
		if now.Sub(r.Answer) >= timeout {
			c.end(dialog, noBye)
		}
	}
}

// end completes the record of a call in progress.
func (c *Queue) end(dialog string, e ending) {
	r, ok := c.open[dialog]
	if !ok {
		return
	}
	end := cdr.Ending{At: e.At, By: e.By, Outcome: cdr.Answered, Reason: e.Reason}
	if e.By == noBye.By && e.Reason == "" {
		end.At, end.Outcome = cmp.Or(r.End, r.Answer), cdr.Expired
	}
	r = r.Close(end)
	r.LossPercent, r.JitterMS, r.MOS, r.NoSoundFrom = e.audio.LossPercent, e.audio.JitterMS, e.audio.MOS, e.audio.NoSoundFrom
	delete(c.open, dialog)
	c.finish(r)
	c.store.Delete(callsGroup, r.ID+" "+dialog, nil)
}

func (c *Queue) finish(r cdr.Record) {
	c.complete = append(c.complete, c.write(r.ID, r))
	select {
	case c.ended <- struct{}{}:
	default:
	}
}

func (c *Queue) write(key string, r cdr.Record) []byte {
	value := r.Encode()
	c.store.Share(callsGroup, key, value, time.Time{}, func(err error) {
		if err != nil {
			c.fail(err)
		}
	})
	return value
}

func (c *Queue) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report(err.Error())
}

// failure returns why records are not stored, or "".
func (c *Queue) failure() string {
	if c == nil {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.trouble
}

func (c *Queue) report(cause string) {
	if cause != c.trouble {
		c.trouble = cause
		c.log.Error("call records are not stored", "cause", cause)
	}
}

// Count counts the records of calls in progress, and the complete ones.
func (c *Queue) Count() (open, complete int) {
	if c == nil {
		return 0, 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open), len(c.complete)
}

// oldest returns up to n complete records.
func (c *Queue) oldest(n int) [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.complete[:min(n, len(c.complete))]
}

// delivered forgets the n oldest complete records.
func (c *Queue) delivered(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, value := range c.complete[:n] {
		r, _ := cdr.Decode(value)
		c.store.Delete(callsGroup, r.ID, nil)
	}
	c.complete, c.trouble = c.complete[n:], ""
}

// DivertedLeg follows the ID of a dialog for the record of the user who diverts it.
const DivertedLeg = " diverted"
