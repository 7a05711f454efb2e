package trace

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func requestOfAlice(method, callID string) []byte {
	return fmt.Appendf(nil, "%[1]s sip:bob@ims.test SIP/2.0\r\nVia: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK1\r\nMax-Forwards: 70\r\n"+
		"From: <sip:alice@ims.test>;tag=a\r\nTo: <sip:bob@ims.test>\r\nCall-ID: %[2]s\r\nCSeq: 1 %[1]s\r\nContent-Length: 0\r\n\r\n", method, callID)
}

func TestTheMessagesOfAFailureOutliveTheTraceBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		buffer := New(1)
		r := NewRetained(buffer)
		add := func(method, callID string) {
			time.Sleep(time.Millisecond)
			buffer.Add(&Message{At: time.Now(), To: method, Raw: requestOfAlice(method, callID)})
		}
		want := func(callID string, limit int, methods ...string) {
			t.Helper()
			var got []string
			found, _ := r.Find(Query{CallID: callID, Limit: limit, Bytes: 1 << 20})
			for _, m := range found {
				got = append(got, m.To)
			}
			if !slices.Equal(got, methods) {
				t.Errorf("%s has %v, want %v", callID, got, methods)
			}
		}
		add("INVITE", "successful")
		for _, method := range []string{"INVITE", "UPDATE"} { // two failures of one call
			add(method, "failed")
			r.Add("failed")
			time.Sleep(time.Second)
		}
		want("failed", 10, "INVITE", "UPDATE")
		for range 10 {
			buffer.Add(&Message{At: time.Now(), Raw: make([]byte, 600<<10)})
		}
		add("BYE", "failed")
		want("successful", 10)
		want("failed", 10, "INVITE", "UPDATE", "BYE")
		want("failed", 2, "UPDATE", "BYE")
	})
}

func TestAFloodOfFailuresQueuesALimitedNumberOfCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		buffer := New(1)
		r := NewRetained(buffer)
		for i := range 3 * retainQueue {
			callID := fmt.Sprint("flood", i)
			buffer.Add(&Message{At: time.Now(), Raw: requestOfAlice("INVITE", callID)})
			r.Add(callID)
		}
		time.Sleep(time.Hour)
		copied, _ := r.log.Find(Query{Users: []string{"sip:alice@ims.test"}, Limit: 1000, Bytes: 1 << 20})
		if len(copied) != retainQueue {
			t.Errorf("%d calls were copied, want %d", len(copied), retainQueue)
		}
	})
}

// slowLog is a trace that is large, or on a busy machine.
type slowLog struct {
	*Log
	takes    time.Duration
	searches atomic.Int64
}

func (l *slowLog) Find(q Query) ([]Message, bool) {
	l.searches.Add(1)
	time.Sleep(l.takes)
	return l.Log.Find(q)
}

func TestSlowSearchesLeaveTheProcessorToTheCalls(t *testing.T) {
	for _, c := range []struct {
		takes, between time.Duration // a search; two failures
		least, most    int64         // searches in a minute
	}{
		{5 * time.Millisecond, 10 * time.Millisecond, 230, 240},
		{100 * time.Millisecond, 10 * time.Millisecond, 25, 30},
		{100 * time.Millisecond, time.Second, 25, 30},
		{time.Second, 10 * time.Millisecond, 9, 12},
	} {
		synctest.Test(t, func(t *testing.T) {
			slow := &slowLog{Log: New(1), takes: c.takes}
			r := NewRetained(slow.Log)
			r.from = slow
			for i := range time.Minute / c.between {
				r.Add(strconv.Itoa(int(i)))
				time.Sleep(c.between)
			}
			if n := slow.searches.Load(); n < c.least || n > c.most {
				t.Errorf("a failure every %v: %d searches of %v in a minute, want %d to %d", c.between, n, c.takes, c.least, c.most)
			}
			time.Sleep(time.Hour) // for the rest of the queue
		})
	}
}
