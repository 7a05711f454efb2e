package workerproc

import (
	"net"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
)

func TestManyFlowsLeaveRoomForSIPOnTheLinkToASlowFront(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		e := p.engine(w.served(p)[state.PCSCF])
		for port := range uint16(20_000) {
			core{e}.Bind(flowAt("n9", port), time.Now().Add(time.Hour))
		}
		unread, _ := net.Pipe()
		slow := link.New(unread, p, link.Options{QueueBytes: 512 << 10})
		defer slow.Close()
		p.tellAllFlows(&front{Conn: slow, node: "n9"}, e)
		sleep(time.Second)
		if queued := slow.Queued(); queued < 10_000 {
			t.Fatalf("only %d bytes of flows are queued", queued)
		}
		if err := slow.SendSIP(&link.SIP{Flow: flowAt("n9", 1), Raw: []byte("SIP/2.0 200 OK\r\n\r\n")}); err != nil {
			t.Error(err)
		}
	})
}
