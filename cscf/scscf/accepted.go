package scscf

import (
	"strconv"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A 2xx ends the record of its INVITE, and a transit pass has no dialog set. So the Accepted
// state of its transaction (RFC 6026 §7.1) is a record of its own. Without that, the standby
// would take a retransmitted INVITE to the application servers again.
const acceptedPrefix = "accepted/"

// transactionOf hashes what identifies the transaction of a request, or of its response.
func transactionOf(m *sipmsg.Message) uint64 {
	via, _ := m.TopVia()
	number, _ := m.CSeq()
	return hashOf(m.CallID(), via.Branch()+strconv.FormatUint(uint64(number), 10)).short()
}

func acceptedKey(m *sipmsg.Message) string {
	return acceptedPrefix + strconv.FormatUint(transactionOf(m), 16)
}

// transitResponse stores that an INVITE was accepted before the 2xx goes on.
func (c *CSCF) transitResponse(r *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if _, method := m.CSeq(); method != "INVITE" || m.Status()/100 != 2 || r.Finished() {
		return transaction.Pass
	}
	c.hold(r.Layer(), m, func(safe func(error)) bool {
		c.mark(acceptedKey(m), lingerLife, safe)
		return true
	})
	return transaction.Pass
}

// absorbed reports whether a predecessor has accepted an INVITE, and then ends r. That is a
// retransmission, or its record has outlasted the 2xx: then only its branches are left to cancel.
func (c *CSCF) absorbed(r *transaction.Request) bool {
	if len(c.marks) == 0 || r.Message.Method() != "INVITE" || !c.marks[acceptedKey(r.Message)] {
		return false
	}
	r.Answered()
	if r.Recovered() {
		c.admitRepeat(r)
		r.Forward(transaction.Forward{Response: passResponse})
	}
	return true
}

// admitRepeat opens the identifier of a recovered request once more. A stateless server returns
// the retransmission, and a refusal of that would end the branch on which the 2xx is repeated.
func (c *CSCF) admitRepeat(r *transaction.Request) {
	sent := r.RecoveredBranch().Message
	if sent == nil {
		return
	}
	if at, ok := c.openODI(sent); ok {
		caller, _ := asserted(sent)
		c.odis.open(at, caller) // fails only in a loop
		c.closeODI(r, at, 1)
	}
}
