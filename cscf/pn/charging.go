package pn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
)

const (
	// clusterKey has a record for each PN of the cluster, whose name is the PN's address.
	clusterKey = "cluster"
	// servedUser names the authenticated caller in the responses to an INVITE, from the
	// caller's owner to the caller's PN. So a stranger causes no call record.
	servedUser = "P-Served-User"

	chargeBatch = 200
	chargeRetry = 2 * time.Second
)

// account sees each response to an initial INVITE, before the response leaves this PN.
func (p *PN) account(j *job, resp *sipmsg.Message) {
	if _, method := resp.CSeq(); p.calls == nil || method != "INVITE" {
		return
	}
	j.caller = cmp.Or(j.caller, strings.Trim(strings.Join(slices.Collect(resp.Named(servedUser)), ""), "<>"))
	if resp.RemoveNamed(servedUser); j.caller == "" {
		return
	}
	if j.r.From.Group != 0 {
		resp.AddNamed(servedUser, "<"+j.caller+">")
		return
	}
	again := slices.Contains([]int{401, 407, 422}, resp.Status()) // the phone sends the INVITE again
	if resp.Status() >= 200 && !again && !j.r.Finished() && j.r.Message.ToTag() == "" {
		p.calls.answered(j.r.Message, resp, j.caller, p.callee(j.r.Message, resp), string(p.self), j.start, time.Now())
	}
}

// callee returns the identity that has answered an INVITE.
func (p *PN) callee(invite, resp *sipmsg.Message) string {
	contact, _ := sipmsg.ParseNameAddr(top(resp, sipmsg.Contact))
	u, _ := sipmsg.ParseURI(contact.URI)
	if u.Host == mediaserver.Host {
		return "sip:media@" + p.cfg.Home.Domain
	}
	return p.identity(invite.RequestURI())
}

// deliverCalls sends the complete call records to the cluster until the PN is closed.
func (p *PN) deliverCalls() {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	for away := false; ; {
		for batch := p.calls.oldest(chargeBatch); len(batch) > 0; batch = p.calls.oldest(chargeBatch) {
			err := p.sendToCluster(batch)
			if err == nil {
				p.calls.delivered(len(batch))
			} else if !away && p.ctx.Err() == nil {
				p.cfg.Log.Warn("call records are queued on disk for the cluster", "err", err)
			}
			if away = err != nil; away && !sleep(p.ctx, chargeRetry) {
				return
			}
		}
		select {
		case <-p.calls.ended:
		case now := <-expiry.C:
			p.calls.expire(now)
		case <-p.ctx.Done():
			return
		}
	}
}

// sendToCluster tries the cluster's PNs in the order of their names, so that a batch that
// is sent again goes to the node that knows its IDs, if that is up.
func (p *PN) sendToCluster(batch [][]byte) error {
	pns, err := p.Get(p.ctx, clusterKey)
	if err != nil {
		return err
	}
	err = errors.New("no PN of the cluster is up")
	for _, pn := range pns {
		if p.ring.IsDown(chord.Peer(pn.Name)) {
			continue
		}
		if _, err = p.ask(p.ctx, chord.Peer(pn.Name), query{Op: chargeOp, Calls: batch}); err == nil {
			break
		}
	}
	return err
}

// charge takes call records at a PN of the cluster.
func (p *PN) charge(ctx context.Context, batch [][]byte) (err error) {
	if p.cfg.Charge == nil {
		return errors.New("the PN is not a worker of the cluster")
	}
	records := make([]cdr.Record, len(batch))
	for i, value := range batch {
		if records[i], err = cdr.Decode(value); err != nil {
			return err
		}
	}
	return p.cfg.Charge(ctx, records)
}
