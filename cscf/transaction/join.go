package transaction

import "bellwether/cscf/sipmsg"

// Joiner is a User that joins dialogs of several Call-IDs into one call. All transactions of that
// call run in one shard. What it sends under another Call-ID than the shard's must go to a Peer
// without InProcess, so that the next hop gets it in the right shard.
type Joiner interface {
	User
	// Joined sees each message from an engine, and each recovered INVITE, in the shard of its
	// Call-ID. For one of a joined dialog it returns what runs a function in the call's shard; else nil.
	Joined(m *sipmsg.Message, from Peer) (inShard func(func(*Layer)))
}

func (l *Layer) joined(m *sipmsg.Message, from Peer) func(func(*Layer)) {
	if l.joiner == nil || from.Group == 0 {
		return nil
	}
	return l.joiner.Joined(m, from)
}

func receiveIn(inShard func(func(*Layer)), m *sipmsg.Message, from Peer) {
	from.InProcess = false
	m, err := sipmsg.Parse(m.Clone().Bytes()) // the hop before may share it
	if err != nil {
		return
	}
	inShard(func(l *Layer) {
		defer l.leave(l.enter())
		l.handle(m, from)
	})
}
