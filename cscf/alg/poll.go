package alg

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/role"
	"bellwether/media/relay/control"
)

// maxChanges bounds the revisions that are kept. A gateway that is further behind gets
// all sessions.
const maxChanges = 4096

// publish makes a revision for a changed or ended session.
func (a *ALG) publish(id string) {
	if len(a.changes) == maxChanges {
		a.changes = nil
	}
	a.changes = append(a.changes, id)
	a.position.Revision++
	a.wakePolls()
}

func (a *ALG) wakePolls() {
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
}

// IsPoll reports whether a query to the group is for Respond.
func IsPoll(query []byte) bool { return bytes.HasPrefix(query, []byte(control.QueryPrefix)) }

// Respond answers a control.Poll. It blocks until there is a change, or for the poll's wait.
// It also answers a SummaryQuery.
func (a *ALG) Respond(query []byte) ([]byte, error) {
	if callIDs, ok := bytes.CutPrefix(query, []byte(SummaryQuery)); ok {
		return a.summaries(callIDs)
	}
	var p control.Poll
	if err := cbor.Unmarshal(bytes.TrimPrefix(query, []byte(control.QueryPrefix)), &p); err != nil {
		return nil, fmt.Errorf("read the media gateway's poll: %w", err)
	}
	if !a.handOver(p) {
		return nil, errNotHolder
	}
	changed := a.receive(p)
	a.deliverKeys(p)
	unstored := a.storeResumes(p)
	if changed != nil {
		select {
		case <-changed:
		case <-time.After(p.Wait):
		case <-a.stopped:
		}
	}
	update, ok := a.updateFor(p)
	if a.isStopped() {
		return nil, role.ErrNotServing
	}
	if !ok {
		return nil, errNotHolder
	}
	update.Unstored = unstored
	return cbor.Marshal(update)
}

// receive takes the reports of a poll. If the gateway is up to date, it returns a channel
// that the next revision closes.
func (a *ALG) receive(p control.Poll) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wakePolls() // the gateway has given up an earlier one
	a.codecsDown = p.CodecsDown
	a.gatewayHasAMR.Store(p.AMR)
	if !p.AMR {
		a.endAMRCalls(time.Now())
	}
	if p.Scanned {
		a.ports.busy = map[uint16]bool{}
		for _, port := range p.Busy {
			a.ports.busy[port&^1] = true
		}
	}
	a.takeReports(p, time.Now())
	return a.nextRevision(p)
}

func (a *ALG) nextRevision(p control.Poll) <-chan struct{} {
	if p.Position != a.position {
		return nil
	}
	if a.changes = nil; a.changed == nil {
		a.changed = make(chan struct{})
	}
	return a.changed
}

func (a *ALG) takeReports(p control.Poll, now time.Time) {
	for _, r := range p.Reports {
		if g := a.live[r.ID]; g != nil {
			if !r.LastPacket.Equal(g.report.LastPacket) { // the gateway's clock is not ours
				g.seen = now
			}
			g.hear(r, now)
			g.report, g.reported = r, now
		}
	}
	a.reportSilence(now)
}

// updateFor fails if another gateway has taken over during the poll.
func (a *ALG) updateFor(p control.Poll) (control.Update, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p.Gateway != a.gateway {
		return control.Update{}, false
	}
	behind := a.position.Revision - p.Revision
	u := control.Update{Position: a.position, Refused: a.refused, Full: p.Instance != a.position.Instance || behind > uint64(len(a.changes))}
	ids := maps.Keys(a.live)
	if !u.Full {
		a.changes = a.changes[len(a.changes)-int(behind):]
		ids = slices.Values(a.changes)
	}
	st := a.cfg.State()
	for _, id := range slices.Compact(slices.Sorted(ids)) {
		if g := a.live[id]; g != nil {
			u.Put, g.keysGiven = append(u.Put, g.session(st)), g.Keys.Sent
		} else {
			u.Delete = append(u.Delete, id)
		}
	}
	return u, true
}
