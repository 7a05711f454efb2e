// Package charging keeps a call record in its group's store until a file has it, and a call's
// ICID across its transfers.
//
// It neither makes records (the CSCFs do) nor writes files (package cdr does).
//
// Invariant: a successor writes what was not written, under the same id. Failure mode: a record
// that no file takes is dropped after a week.
package charging

import (
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/ha"
)

// Prefix begins the key of each record.
const Prefix = "cdr/"

const lifetime = 7 * 24 * time.Hour

// deferredStore acknowledges a record without waiting for the disk.
type deferredStore interface {
	PutDeferred(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

// Spool has the unwritten records of a group.
type Spool struct {
	Group     state.GroupID
	Store     ha.Store
	SyncCalls bool                                                   // a record waits for the disk
	Charge    func(r cdr.Record, wanted func() bool, written func()) // that of role.Env, or nil
	Stopped   func() bool
	Failed    func(callID string, err error) // a record was not stored
}

// Put stores a record. Only a final one is written now.
func (s *Spool) Put(r cdr.Record, final bool) {
	put := s.Store.Put
	if v, ok := s.Store.(deferredStore); ok && !s.SyncCalls {
		put = v.PutDeferred
	}
	put(s.Group, Prefix+r.ID, r.Encode(), r.End.Add(lifetime), func(err error) {
		if err != nil && !s.Stopped() {
			s.Failed(r.CallID, err)
		}
		if err == nil && final {
			s.write(r)
		}
	})
}

func (s *Spool) write(r cdr.Record) {
	if s.Stopped() || s.Charge == nil {
		return // whoever serves the group now finds it in the store
	}
	s.Charge(r, func() bool { return !s.Stopped() }, func() {
		if !s.Stopped() {
			s.Store.Delete(s.Group, Prefix+r.ID, nil)
		}
	})
}

// Load takes a record from the store that no file may have yet.
func (s *Spool) Load(r ha.Record) error {
	rec, err := cdr.Decode(r.Value)
	if err != nil {
		return err
	}
	if strings.TrimPrefix(r.Key, Prefix) != rec.ID {
		return cdr.ErrRecord
	}
	s.write(rec)
	return nil
}
