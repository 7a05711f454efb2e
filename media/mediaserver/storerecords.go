package mediaserver

import (
	"errors"
	"strings"
	"time"

	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// StoreRecords is ivr.Records in the store of a group or a PN. They do not expire: a recording
// becomes a message however long all nodes were down.
type StoreRecords struct {
	Store ha.Store
	Group uint32
	Sync  bool // a SIP message waits until its call is on disk
}

// volatileStore can promise a record when the standby has it, without waiting for the disk.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

// Load implements ivr.Records.
func (c StoreRecords) Load(prefix string) map[string][]byte {
	values := map[string][]byte{}
	c.Store.Range(c.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, prefix) {
			values[r.Key] = r.Value
		}
		return true
	})
	return values
}

// Put implements ivr.Records.
func (c StoreRecords) Put(key string, value []byte, safe func(error)) {
	put := c.Store.Share
	if v, ok := c.Store.(volatileStore); ok && (!c.Sync || safe == nil) {
		put = v.PutVolatile
	}
	put(c.Group, key, value, time.Time{}, func(err error) { // a record that is waited for leaves at once
		if errors.Is(err, ha.ErrNotServing) {
			err = transaction.ErrDeposed
		}
		if safe != nil {
			safe(err)
		}
	})
}

// Delete implements ivr.Records.
func (c StoreRecords) Delete(key string) { c.Store.Delete(c.Group, key, nil) }
