package workerproc

import (
	"sync"
	"time"

	"bellwether/controller/state"
)

const (
	// reservedFor is how long an announced reservation waits for its REGISTER, which
	// follows on the same link. The leader holds the reservation far longer.
	reservedFor = 2 * time.Second
	maxReserved = 4096
)

// reservedSCSCFs are the S-CSCFs that fronts have reserved together with a P-CSCF of
// this process. An entry saves the I-CSCF a request to the leader, which would give
// the same answer, so any entry may be dropped. The zero value is empty.
type reservedSCSCFs struct {
	mu     sync.Mutex
	byIMPI map[string]reservedSCSCF
}

type reservedSCSCF struct {
	group state.GroupID
	at    time.Time
}

func (r *reservedSCSCFs) put(impi string, g state.GroupID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byIMPI == nil || len(r.byIMPI) >= maxReserved {
		r.byIMPI = map[string]reservedSCSCF{}
	}
	r.byIMPI[impi] = reservedSCSCF{g, time.Now()}
}

// take removes and returns the S-CSCF of a subscriber.
func (r *reservedSCSCFs) take(impi string) (state.GroupID, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found, ok := r.byIMPI[impi]
	delete(r.byIMPI, impi)
	return found.group, ok && time.Since(found.at) < reservedFor
}
