//go:build !race || soak

package sim

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/ha"
)

// lastGroup is above the groups of three nodes, and of a PN.
const lastGroup = 32

// lingerAfter is for how long a dialog may stay stored after its call. If all nodes lose power, a REFER
// can be on disk without its refusal or NOTIFY, and its subscription then lasts the S-CSCF's default.
func lingerAfter(done []chain.Action) time.Duration {
	for _, a := range done {
		if (a.Verb == "transfer" || a.Verb == "join") && a.Fault != nil && a.Fault.Name == "all nodes rebooted" {
			return 10 * time.Minute
		}
	}
	return 0
}

// storedCalls returns the records, of active workers and of standbys, that still name a call. It stops a cluster's workers.
func (s *chainStage) storedCalls() (found error) {
	for _, n := range s.ring {
		found = errors.Join(found, s.callsIn(n.name, n.store))
	}
	for _, n := range s.all {
		n.holdSupervisor(time.Hour)
		n.kill(worker)
	}
	for _, n := range s.all {
		options := ha.Options{Identity: n.id.ClusterID + "/" + n.name, Salvage: true, Log: s.story.logger(s.t.Context())}
		store, err := ha.OpenJournal(filepath.Join(n.cfg.Node.DataDir, journal), options.On(n.host.Start("reader")))
		s.must(err)
		found = errors.Join(found, s.callsIn(n.name, store), store.Close())
	}
	return found
}

func (s *chainStage) callsIn(node string, store ha.Store) (found error) {
	s.mu.Lock()
	ids := slices.Clone(s.callIDs)
	s.mu.Unlock()
	for group := range uint32(lastGroup) {
		store.Range(group, func(r ha.Record) bool {
			text := append([]byte(r.Key), r.Value...)
			if !r.Expired(time.Now()) && slices.ContainsFunc(ids, func(id string) bool { return bytes.Contains(text, []byte(id)) }) {
				found = errors.Join(found, fmt.Errorf("%s still stores %.40q of group %d, until %s", node, r.Key, group, r.Expires.Format(timeFormat)))
			}
			return true
		})
	}
	return found
}
