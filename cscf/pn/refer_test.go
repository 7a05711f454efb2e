package pn

import (
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// idleLayer is the environment and the user of a layer whose last request stays pending.
type idleLayer struct {
	transaction.User
	last *transaction.Request
}

func (*idleLayer) Now() time.Time                     { return time.Time{} }
func (*idleLayer) Send(transaction.Peer, []byte)      {}
func (*idleLayer) After(time.Duration, func()) func() { return func() {} }
func (*idleLayer) Post(fn func())                     { fn() }
func (l *idleLayer) Request(r *transaction.Request)   { l.last = r }

func TestANotifyOvertakesOnlyItsOwnUnansweredRefer(t *testing.T) {
	idle := new(idleLayer)
	p := &PN{layer: transaction.New(transaction.Config{}, idle, idle)}
	refer := request("REFER", "1", "a", "b")
	refer.Set(sipmsg.ViaHeader, "SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK1")
	p.layer.Receive(refer, transaction.Peer{Group: 1})
	waits := func(callID string) bool {
		notify := request("NOTIFY", callID, "b", "a")
		notify.Set(sipmsg.Event, "refer;id=1")
		return p.overtakesRefer(notify)
	}
	if !waits("1") || waits("2") {
		t.Errorf("its own NOTIFY waits: %v; that of another call: %v", waits("1"), waits("2"))
	}
	if idle.last.Reply(202, "", nil); waits("1") {
		t.Error("the NOTIFY waits after the 202")
	}
}

func request(method, callID, fromTag, toTag string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, "sip:bob@example.org")
	m.Add(sipmsg.From, "<sip:alice@example.org>;tag="+fromTag)
	m.Add(sipmsg.To, strings.TrimSuffix("<sip:bob@example.org>;tag="+toTag, ";tag="))
	m.Add(sipmsg.CallID, callID)
	return m
}
