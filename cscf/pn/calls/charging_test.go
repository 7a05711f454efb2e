package calls

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/ha"
)

func TestABusyPNEndsTheRecordOfACallWithoutABYE(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		p, store := &Records{ctx: ctx, Queue: NewQueue(slog.New(slog.DiscardHandler))}, ha.Memory()
		defer func() { _ = store.Close() }()
		p.Queue.Open(store)
		final := func(callID string, status int, at time.Time) {
			invite := request("INVITE", callID, "a", "")
			p.Queue.Add(DialogID(callID, "a", "b"), recordOf(invite, invite.Response(status, "", "b"), &Half{Started: at}, "", "pn", at))
		}
		final("forgotten", 200, time.Now().Add(-callTimeout))
		final("busy", 486, time.Now())
		expired := 0
		p.deliverCalls("a file", func(batch [][]byte) error {
			if time.Sleep(time.Second); ctx.Err() != nil {
				return nil
			}
			final("busy", 486, time.Now())
			records, err := decodeRecords(batch)
			for _, r := range records {
				if r.Outcome == cdr.Expired {
					expired++
				}
			}
			return err
		})
		if expired != 1 {
			t.Errorf("%d records have expired, want 1", expired)
		}
	})
}
