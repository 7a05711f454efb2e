package transaction

import "bellwether/cscf/sipmsg"

// largeInvite is the space from which on an INVITE finds only an eighth of
// Config.Ringing.
const largeInvite = 16 << 10

// spaceOf is what an INVITE takes of Config.Ringing: about what its record
// holds, which is its body, and its headers twice.
func spaceOf(m *sipmsg.Message) int64 {
	headers := len(m.RequestURI()) + 16
	for name, value := range m.Headers() {
		headers += len(name) + len(value) + 4
	}
	return int64(2*headers + len(m.Body()))
}

// admit takes the space of an INVITE, unless there is too little for one of its
// size and origin.
func (b *Budget) admit(space int64, from Peer) bool {
	limit := b.limit
	if space > largeInvite {
		limit /= 8
	}
	if from.Group != 0 {
		limit *= 2
	}
	return b.take(space, limit)
}

// occupy takes the space of an INVITE that has been let in long ago.
func (r *Request) occupy() {
	if b := r.layer.cfg.Ringing; b != nil && r.layer.keeper != nil {
		r.tx.space = spaceOf(r.Message)
		b.used.Add(r.tx.space)
	}
}
