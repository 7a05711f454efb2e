package relay

import (
	"errors"

	"github.com/fxamacker/cbor/v2"

	"bellwether/media/relay/session"
	"bellwether/media/stream"
	"bellwether/media/stream/secure"
	"bellwether/media/webrtc"
)

const maxResume = 64 << 10 // bytes

// storedSide is a side in a Resume, which is the list of them. Nodes of different
// releases exchange it, so a field with a new meaning gets a new key.
type storedSide struct {
	Latches [2]stream.Learned `cbor:"1,keyasint,omitzero"`
	In      secure.State      `cbor:"2,keyasint,omitzero"`
	Out     secure.State      `cbor:"3,keyasint,omitzero"`
	WebRTC  webrtc.State      `cbor:"4,keyasint,omitzero"`
	Splice  storedSplice      `cbor:"5,keyasint,omitzero"`
	ZRTP    bool              `cbor:"6,keyasint,omitzero"`
}

func decodeResume(data []byte) (sides []storedSide, err error) {
	if len(data) > maxResume || len(data) > 0 && cbor.Unmarshal(data, &sides) != nil {
		return nil, errors.New("the state is malformed") // the decoder's error could quote a key
	}
	return sides, nil
}

func (s *side) store() (stored storedSide) {
	if s.endpoint != nil {
		return storedSide{WebRTC: s.endpoint.State(), Splice: s.splice.storedSplice}
	}
	stored.Splice, stored.ZRTP = s.splice.storedSplice, s.zrtp
	for i, c := range s.components() {
		stored.Latches[i] = c.Learned()
	}
	if s.in != nil && s.out != nil {
		stored.In, stored.Out = s.in.State(), s.out.State()
	}
	return stored
}

// changed notes that the call has a new Resume.
func (c *call) changed() {
	g := c.gateway
	g.changesMu.Lock()
	g.changes[c] = struct{}{}
	g.changesMu.Unlock()
}

// Keyed returns a channel that is closed when the next DTLS handshake has put keys into
// Changes. They are urgent: another gateway can learn all else from the packets.
// A DTMF key closes it too.
func (g *Gateway) Keyed() <-chan struct{} {
	g.changesMu.Lock()
	defer g.changesMu.Unlock()
	return g.keyed
}

func (g *Gateway) signalKeys() {
	g.changesMu.Lock()
	defer g.changesMu.Unlock()
	close(g.keyed)
	g.keyed = make(chan struct{})
}

// Changes returns the reports, with Resume, of the sessions whose Resume has changed
// since the last call.
func (g *Gateway) Changes() []session.Report {
	g.changesMu.Lock()
	changes := g.changes
	g.changes = map[*call]struct{}{}
	g.changesMu.Unlock()
	var reports []session.Report
	for c := range changes {
		if report, sides := c.store(); sides != nil {
			report.Resume, _ = cbor.Marshal(sides) // every value of these types can be encoded
			reports = append(reports, report)
		}
	}
	return reports
}

// store returns no sides for a deleted call.
func (c *call) store() (report session.Report, sides []storedSide) {
	defer c.lock().unlock()
	if c.deleted {
		return report, nil
	}
	for _, s := range c.sides {
		sides = append(sides, s.store())
	}
	report = c.report()
	report.Keys = c.keys
	return report, sides
}
