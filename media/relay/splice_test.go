package relay

import (
	"encoding/binary"
	"testing"
	"time"
)

func TestTimestampsContinueAfterATransferAndAFailover(t *testing.T) {
	n := newNode(t)
	s, stream, trunk, phone := newSession(t)
	stream.Core.Splice = true
	must(t, n.Put(s))
	timestamp := func(ssrc uint32, packet int) uint32 {
		phone.Send(audio(ssrc, packet))
		return binary.BigEndian.Uint32(trunk.Receive()[4:])
	}
	equal(t, "the first source", timestamp(1, 100), 16000)
	n.advance(time.Second)
	equal(t, "the second source", timestamp(2, 20_000_000), 24000)
	n.failover(&s)
	equal(t, "at the next node", timestamp(2, 20_000_001), 24160)
}
