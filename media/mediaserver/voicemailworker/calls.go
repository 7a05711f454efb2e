package voicemailworker

import (
	"errors"
	"strings"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// callRecords is ivr.Records in the store of a group. They do not expire: a recording
// becomes a message however long all nodes were down.
type callRecords struct {
	env  role.Env
	sync bool
}

// volatileStore can promise a record when the standby has it, without waiting for the disk.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

func (c callRecords) Load(prefix string) map[string][]byte {
	values := map[string][]byte{}
	c.env.Store.Range(c.env.Group.ID, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, prefix) {
			values[r.Key] = r.Value
		}
		return true
	})
	return values
}

func (c callRecords) Put(key string, value []byte, safe func(error)) {
	put := c.env.Store.Share
	if v, ok := c.env.Store.(volatileStore); ok && (!c.sync || safe == nil) {
		put = v.PutVolatile
	}
	put(c.env.Group.ID, key, value, time.Time{}, func(err error) { // a record that is waited for leaves at once
		if errors.Is(err, ha.ErrNotServing) {
			err = transaction.ErrDeposed
		}
		if safe != nil {
			safe(err)
		}
	})
}

func (c callRecords) Delete(key string) { c.env.Store.Delete(c.env.Group.ID, key, nil) }
