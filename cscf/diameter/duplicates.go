package diameter

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sync"
	"time"
)

// A generation of stored answers ends at this size or age.
const (
	generationBytes = 4 << 20
	generationAge   = 30 * time.Second
	entryOverhead   = 256
)

// Duplicates gives a retransmitted request the answer of the original (RFC 6733 §3,
// §5.5.4). It keeps two generations of answers. The zero value is ready for
// concurrent use.
type Duplicates struct {
	mu            sync.Mutex
	recent, older map[requestKey]*storedAnswer
	bytes         int
	began         time.Time
}

// requestKey includes the session, because a peer that restarts may repeat an
// End-to-End Identifier.
type requestKey struct {
	host, session string
	command       Command
	endToEnd      uint32
}

type storedAnswer struct {
	ready   chan struct{} // closed when encoded is set
	encoded []byte
}

// Answer returns the encoded answer to a request. It calls handle only for the
// original; a duplicate waits for that call.
func (d *Duplicates) Answer(request *Message, handle func() *Message) []byte {
	key := requestKey{request.Text(OriginHost), request.Text(SessionID), request.Command, request.EndToEnd}
	stored, original := d.lookup(key)
	if original {
		stored.encoded = handle().Encode()
		close(stored.ready)
		d.mu.Lock()
		d.bytes += entryOverhead + len(key.host) + len(key.session) + len(stored.encoded)
		d.mu.Unlock()
	}
	<-stored.ready
	b := slices.Clone(stored.encoded)
	binary.BigEndian.PutUint32(b[12:], request.HopByHop)
	return b
}

func (d *Duplicates) lookup(key requestKey) (stored *storedAnswer, original bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if age := time.Since(d.began); d.bytes > generationBytes || age > generationAge {
		d.recent, d.older, d.bytes, d.began = map[requestKey]*storedAnswer{}, d.recent, 0, time.Now()
		if age > 2*generationAge {
			d.older = nil
		}
	}
	if stored = cmp.Or(d.recent[key], d.older[key]); stored != nil {
		return stored, false
	}
	stored = &storedAnswer{ready: make(chan struct{})}
	d.recent[key] = stored
	return stored, true
}
