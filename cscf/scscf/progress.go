package scscf

import (
	"strconv"
	"time"
)

// A server that has returned an INVITE, or sent a provisional response other than 100, has
// not failed. A record says so, or the standby would apply the default handling.
const progressPrefix = "progress/"

func (o odi) progressKey() string { return progressPrefix + strconv.FormatUint(o.Transaction, 16) }

func (c *CSCF) storeProgress(at odi) { c.mark(at.progressKey(), answerLife, nil) }

// mark stores a key for the standby, which finds it in CSCF.marks.
func (c *CSCF) mark(key string, life time.Duration, safe func(error)) {
	put := c.store.Put
	if v, ok := c.store.(volatileStore); ok {
		put = v.PutVolatile
	}
	put(c.cfg.Group, key, []byte{recordVersion}, time.Now().Add(life), safe)
}
