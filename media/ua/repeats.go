package ua

import (
	"bytes"
	"hash/maphash"
	"time"

	"github.com/emiago/sipgo/sip"

	"bellwether/cscf/sipmsg"
)

const maxRefusals = 4096 // that are remembered

// refusals thins out the repeats of an INVITE's failure response. sipgo acknowledges each only after T2,
// and locks the transaction meanwhile, so other responses and Timer D would queue behind it.
type refusals map[uint64]refusal // by the hash of the branch

var branchSeed = maphash.MakeSeed()

type refusal struct{ first, repeated time.Time }

// pass reports whether sipgo gets a datagram.
func (all refusals) pass(datagram []byte, now time.Time) bool {
	status, isResponse := bytes.CutPrefix(datagram, []byte("SIP/2.0 "))
	if !isResponse || len(status) == 0 || status[0] == '2' {
		return true
	}
	m, err := sipmsg.Parse(bytes.Clone(datagram))
	if err != nil {
		return true
	}
	if _, method := m.CSeq(); method != "INVITE" {
		return true
	}
	branch := maphash.String(branchSeed, branchOf(m))
	r, seen := all[branch]
	switch {
	case m.Status() < 200:
		return !seen
	case !seen:
		if len(all) == maxRefusals {
			clear(all)
		}
		r.first = now
	case now.Sub(r.first) < sip.T1/2: // a duplicate, for which the first ACK is under way
		return false
	case now.Sub(r.repeated) <= sip.T2, now.Sub(r.first) >= transactionTimeout-sip.T2:
		return false
	default:
		r.repeated = now
	}
	all[branch] = r
	return true
}
