package calls

import (
	"context"
	"errors"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/ha/chord"
)

const (
	chargeBatch = 200
	chargeRetry = 2 * time.Second
	// Deliveries a second, and at once. Each costs a sync, which the records of a busy PN then share.
	chargeRate, chargeBurst = 10, 50
)

// deliverCalls passes the complete call records on until the PN is closed.
func (rs *Records) deliverCalls(to string, deliver func(batch [][]byte) error) {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	pace := rate.NewLimiter(chargeRate, chargeBurst)
	for away := false; ; {
		for batch := rs.Queue.oldest(chargeBatch); len(batch) > 0; batch = rs.Queue.oldest(chargeBatch) {
			err := deliver(batch)
			if err == nil {
				rs.Queue.delivered(len(batch))
			} else if !away && rs.ctx.Err() == nil {
				rs.cfg.Log.Warn("call records are queued on disk for "+to, "err", err)
			}
			if away = err != nil; away && !cadence.Sleep(rs.ctx, chargeRetry) {
				return
			}
			if len(batch) < chargeBatch {
				_ = pace.Wait(rs.ctx) // a PN that closes delivers the rest at once
			}
			select {
			case now := <-expiry.C: // the queue of a busy PN is never empty
				rs.Queue.expire(now, callTimeout)
			default:
			}
		}
		select {
		case <-rs.Queue.ended:
		case now := <-expiry.C:
			rs.Queue.expire(now, callTimeout)
		case <-rs.ctx.Done():
			return
		}
	}
}

// sendToCluster tries the cluster's PNs in the order of their names, so that a batch that
// is sent again goes to the node that knows its IDs, if that is up.
func (rs *Records) sendToCluster(batch [][]byte) error {
	pns, err := rs.dir.Get(rs.ctx, directory.ClusterKey)
	if err != nil {
		return err
	}
	err = errors.New("no PN of the cluster is up")
	for _, pn := range pns {
		if rs.peers.Ring.IsDown(chord.Peer(pn.Name)) {
			continue
		}
		if _, err = rs.peers.Query(rs.ctx, chord.Peer(pn.Name), peers.Query{Op: peers.ChargeOp, Calls: batch}); err == nil {
			break
		}
	}
	return err
}

// Charge takes call records at a PN of the cluster.
func (rs *Records) Charge(ctx context.Context, batch [][]byte) error {
	if rs.cfg.Charge == nil {
		return errors.New("the PN is not a worker of the cluster")
	}
	records, err := decodeRecords(batch)
	if err != nil {
		return err
	}
	return rs.cfg.Charge(ctx, records)
}

func decodeRecords(batch [][]byte) (records []cdr.Record, err error) {
	records = make([]cdr.Record, len(batch))
	for i, value := range batch {
		if records[i], err = cdr.Decode(value); err != nil {
			return nil, err
		}
	}
	return records, nil
}
