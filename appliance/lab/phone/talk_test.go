package phone

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestACallIsLedByHandFromBothSides(t *testing.T) {
	called := make(chan *Talk, 1)
	tell(t, func(c *Config) { c.OnTalk = func(k *Talk) { called <- k } }, func(t *testing.T, s *story) {
		calling := make(chan *Talk, 1)
		results := make(chan Result, 1)
		go func() {
			r, _ := s.alice.Call(t.Context(), "sip:bob@ims.test", CallOptions{OnTalk: func(k *Talk) { calling <- k }})
			results <- r
		}()
		alice, bob := <-calling, <-called
		if alice.Incoming || !bob.Incoming || alice.CallID != bob.CallID || bob.Peer != "sip:alice@ims.test" {
			t.Errorf("alice: %+v, bob: %+v", alice, bob)
		}
		for _, k := range []*Talk{alice, bob} {
			if err := k.Hold(t.Context()); err != nil {
				t.Error(err)
			}
			if err := k.Resume(t.Context()); err != nil {
				t.Error(err)
			}
		}
		s.loseFirst(3, "ACK") // each repeated 2xx is acknowledged again
		if err := alice.Hold(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(10 * time.Second)
		if err := alice.Resume(t.Context()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		bob.HangUp()
		bob.HangUp()
		<-alice.FarEnded()
		if r := <-results; r.Status != 200 || r.Err != nil || !r.ToneHeard {
			t.Errorf("alice: %+v", r)
		}
		if r := <-s.heard; r.Status != 200 || r.Err != nil {
			t.Errorf("bob: %+v", r)
		}
		if err := alice.Hold(t.Context()); err == nil {
			t.Error("a call that is over was held")
		}
	})
}

func TestACalleeDecidesWhileItRings(t *testing.T) {
	for _, tt := range []struct {
		name   string
		mode   Mode
		cancel bool
		status int
	}{
		{"it answers", Answer, false, 200},
		{"it is busy", Busy, false, 486},
		{"nobody answers", NoAnswer, false, 480},
		{"the caller gives up", Answer, true, 487},
	} {
		t.Run(tt.name, func(t *testing.T) {
			decide := make(chan Mode)
			ended := make(chan struct{})
			tell(t, func(c *Config) {
				c.Decide = func(ctx context.Context, from string) Mode {
					select {
					case m := <-decide:
						return m
					case <-ctx.Done():
						close(ended)
						return NoAnswer
					}
				}
			}, func(t *testing.T, s *story) {
				decide, ended = make(chan Mode), make(chan struct{}) // of the bubble
				cancel := make(chan struct{})
				rang := make(chan struct{}, 8)
				results := make(chan Result, 1)
				go func() {
					r, err := s.alice.Call(t.Context(), "sip:bob@ims.test", CallOptions{
						Hold: time.Second, Cancel: cancel, OnRinging: func() { rang <- struct{}{} },
					})
					if !errors.Is(err, r.Err) {
						t.Error(err, r.Err)
					}
					results <- r
				}()
				<-rang
				time.Sleep(20 * time.Second)
				if tt.cancel {
					close(cancel)
					<-ended
				} else {
					decide <- tt.mode
				}
				if r := <-results; r.Status != tt.status || r.Setup < 20*time.Second {
					t.Errorf("alice: %+v", r)
				}
				if r := <-s.heard; r.Status != tt.status {
					t.Errorf("bob: %+v", r)
				}
			})
		})
	}
}
