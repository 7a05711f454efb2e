package workerproc

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// find returns the first message of a method, or, for a status, of its INVITE.
func find(wire []*sipmsg.Message, method string, status int) *sipmsg.Message {
	for _, m := range wire {
		if _, of := m.CSeq(); m.Status() == status && of == method {
			return m
		}
	}
	return nil
}

// branchOf is that of the topmost Via.
func branchOf(m *sipmsg.Message) string {
	via, _ := m.TopVia()
	return via.Branch()
}

// A call that rings ends as the callee decides, or the caller, whichever worker
// process dies meanwhile: that of the caller, or that of the callee.
//
//test:long -run ^answered,_the_caller's_dies$
func TestACallThatRingsSurvivesAWorkerProcess(t *testing.T) {
	for _, c := range []struct {
		name   string
		dies   string
		status int  // of the callee
		cancel bool // the caller gives up
		wait   time.Duration
	}{
		{"answered, the caller's dies", "n1", 200, false, time.Second},
		{"answered, the callee's dies", "n2", 200, false, time.Second},
		{"busy, the caller's dies", "n1", 486, false, time.Second},
		{"busy, the callee's dies", "n2", 486, false, time.Second},
		{"cancelled, the caller's dies", "n1", 487, true, time.Second},
		{"cancelled, the callee's dies", "n2", 487, true, time.Second},
		{"answered long after", "n2", 200, false, time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			pairOf(t, func(t *testing.T, k *two) {
				p1, p2 := k.group("p1"), k.group("p2")
				at1, at2 := flowAt("n3", 1), flowAt("n3", 2)
				if err := errors.Join(k.register("alice", p1, at1), k.register("bob", p2, at2)); err != nil {
					t.Fatal(err)
				}
				invite := bytes.Replace(request(at1, "INVITE", "call", "Contact: <sip:alice@192.0.2.1>"), []byte("INVITE sip:ims.test"), []byte("INVITE sip:bob@ims.test"), 1)
				got := find(k.send(p1, at1, invite, 100*time.Millisecond), "INVITE", 0)
				if got == nil {
					t.Fatal("the INVITE did not arrive")
				}
				if find(k.send(p2, at2, got.Response(180, "", "b").Bytes(), 100*time.Millisecond), "INVITE", 180) == nil {
					t.Fatal("the caller does not hear that it rings")
				}
				k.cutOff(c.dies)
				k.takeOver(c.dies, state.Exit)
				k.mu.Lock()
				k.wire = nil
				k.mu.Unlock()
				sleep(time.Second)
				k.mu.Lock()
				repeats := 0
				for _, m := range k.wire {
					if m.IsRequest() && (m.Method() != "INVITE" || branchOf(m) != branchOf(got)) {
						t.Errorf("the phone received another request:\n%s", m.Bytes())
					}
					repeats += 1 - min(m.Status(), 1)
				}
				k.mu.Unlock()
				if repeats > 0 { // it takes it for what it is
					k.send(p2, at2, got.Response(180, "", "b").Bytes(), c.wait)
				} else if c.dies == "n2" {
					t.Error("nobody asks the phone how its call goes")
				}
				if c.cancel {
					cancel := bytes.ReplaceAll(invite, []byte("INVITE"), []byte("CANCEL"))
					wire := k.send(p1, at1, cancel, 5*time.Second)
					if find(wire, "CANCEL", 200) == nil {
						t.Errorf("the CANCEL was not answered: %v", statuses(wire))
					}
					if find(wire, "CANCEL", 0) == nil {
						t.Errorf("the CANCEL did not arrive: %v", statuses(wire))
					}
				}
				wire := k.send(p2, at2, got.Response(c.status, "", "b").Bytes(), 10*time.Second)
				final := find(wire, "INVITE", c.status)
				if final == nil || final.ToTag() != "b" {
					t.Errorf("the caller heard %v, want %d", statuses(wire), c.status)
				}
				if c.status >= 300 && find(wire, "ACK", 0) == nil {
					t.Error("the callee's answer is not acknowledged")
				}
			})
		})
	}
}
