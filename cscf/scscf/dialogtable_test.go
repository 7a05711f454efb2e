package scscf

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

func TestConcurrentCallsKeepTheLimitsAndSurviveATakeover(t *testing.T) {
	sealer := must(token.NewSealer("c", []byte("0123456789abcdef0123456789abcdef")))
	for _, c := range []struct {
		name, suffix  string
		callers, want int
	}{
		{"one caller gets his share", "", 1, 20},
		{"many callers fill the table", "", 50, 100},
		{"a Call-ID may be longer than what is stored", strings.Repeat("x", maxCallText), 50, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			store, now := ha.Memory(), time.Unix(1e9, 0)
			defer func() { _ = store.Close() }()
			cfg := Config{Group: 1, Sealer: sealer, Domain: "ims.test", MaxDialogs: 100, MaxOwned: 20}
			active, successor := New(cfg, alone{}, store).dialogs, New(cfg, alone{}, store).dialogs
			call := func(table *dialogTable, i int, now time.Time) error {
				m := must(sipmsg.Parse(fmt.Appendf(nil, "INVITE sip:y@ims.test SIP/2.0\r\nVia: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK1\r\n"+
					"From: <sip:x@ims.test>;tag=x\r\nTo: <sip:y@ims.test>\r\nCall-ID: %d-%s\r\nCSeq: 1 INVITE\r\nMax-Forwards: 70\r\n\r\n", i, c.suffix)))
				shard := table.shard(m.CallID())
				k, err := shard.begin(m, firstLeg, Originating, fmt.Sprint(i%c.callers), refresh{}, now)
				if err == nil {
					shard.heard(k, Originating, m.Response(200, "", "y"), now, nil)
				}
				return err
			}
			var wg sync.WaitGroup
			results := make([]error, 200)
			for i := range results {
				wg.Go(func() { results[i] = call(active, i, now) })
				wg.Go(func() { active.byContact("0", "sip:y@192.0.2.2") })
			}
			wg.Wait()
			if calls, _ := active.inCalls(); calls != c.want {
				t.Errorf("%d calls, want %d", calls, c.want)
			}

			store.Range(1, func(r ha.Record) bool { return successor.load(r, now) == nil })
			for i, refused := range results {
				want := errAnswered
				if refused != nil {
					want = errTooMany
				}
				if err := call(successor, i, now); !errors.Is(err, want) {
					t.Fatalf("repeated INVITE %d: %v, want %v", i, err, want)
				}
			}
			for i := range c.want {
				if err := call(successor, len(results)+i, now.Add(2*dialogLife)); err != nil {
					t.Fatalf("after all calls have expired: %v", err)
				}
			}
		})
	}
}
