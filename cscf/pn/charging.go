package pn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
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
	// Deliveries a second, and at once. Each costs a sync, which the records of a busy PN then share.
	chargeRate, chargeBurst = 10, 50
)

// account sees each response before it leaves this PN.
func (p *PN) account(j *job, resp *sipmsg.Message) {
	_, method := resp.CSeq()
	if resp.Status()/100 == 2 && !j.r.Finished() && j.r.Message.ToTag() != "" && (method == "INVITE" || method == "UPDATE" || method == "BYE") {
		p.inCall(resp, j.r.From)
	}
	if method != "INVITE" {
		return
	}
	if j.r.From.Group != 0 || isPhone(j.r.From) { // a call from a trunk has no user
		j.caller = cmp.Or(j.caller, strings.Trim(strings.Join(slices.Collect(resp.Named(servedUser)), ""), "<>"))
	}
	if resp.RemoveNamed(servedUser); j.r.From.Group != 0 && j.caller != "" {
		resp.AddNamed(servedUser, "<"+j.caller+">")
	}
	p.recordMember(j, resp)
	p.endReplaced(j, resp)
	by, target := j.lastDiversion(resp)
	if !j.opensCall() || p.trackCaller(j) == nil {
		return
	}
	h := j.halves[callerSide]
	if h.Emergency = h.Emergency || emergency.Marked(resp); resp.Status() >= 200 && trunkOf(resp) != "" {
		h.Trunks = append(h.Trunks, trunkOf(resp))
	}
	again := slices.Contains([]int{401, 407, 422}, resp.Status()) // the phone sends the INVITE again
	if resp.Status() >= 200 && !again {
		r := recordOf(j.r.Message, resp, h, p.callee(j.r.Message, resp), string(p.self), time.Now())
		r.ID = cmp.Or(j.recordID, r.ID)
		r.SetLeg(j.leg)
		r.AfterRinging = h.State == ringing && answeredByMediaServer(resp)
		dialog := dialogID(r.CallID, resp.FromTag(), resp.ToTag())
		if by != "" {
			p.recordDiversion(dialog, &r, resp, by, target)
			if trunkOf(resp) != "" || r.Callee == p.identity(target) && !resp.WithholdsIdentity() {
				h.Answerer = p.identity(target)
			}
		}
		h.Callee, h.AnsweredBy = r.Callee, r.AnsweredBy
		p.cdrs.add(dialog, r)
		if last := p.halves.emergencies; r.Emergency {
			p.halves.emergencies = append(last[max(0, len(last)+1-maxEmergencies):], r)
		}
	}
	p.advance(h, resp)
}

// callee returns the identity that has answered an INVITE.
func (p *PN) callee(invite, resp *sipmsg.Message) string {
	if trunkOf(resp) == "" && fromMediaServer(resp) {
		return "sip:media@" + p.cfg.Home.Domain
	}
	return p.identity(invite.RequestURI())
}

func fromMediaServer(resp *sipmsg.Message) bool {
	u, _ := sipmsg.ParseURI(uriIn(resp, sipmsg.Contact))
	return u.Host == mediaserver.Host
}

func answeredByMediaServer(resp *sipmsg.Message) bool {
	return resp.Status()/100 == 2 && (cdr.AnsweredBy(resp) != "" || fromMediaServer(resp))
}

// deliverCalls passes the complete call records on until the PN is closed.
func (p *PN) deliverCalls(to string, deliver func(batch [][]byte) error) {
	expiry := time.NewTicker(time.Minute)
	defer expiry.Stop()
	pace := rate.NewLimiter(chargeRate, chargeBurst)
	for away := false; ; {
		for batch := p.cdrs.oldest(chargeBatch); len(batch) > 0; batch = p.cdrs.oldest(chargeBatch) {
			err := deliver(batch)
			if err == nil {
				p.cdrs.delivered(len(batch))
			} else if !away && p.ctx.Err() == nil {
				p.cfg.Log.Warn("call records are queued on disk for "+to, "err", err)
			}
			if away = err != nil; away && !sleep(p.ctx, chargeRetry) {
				return
			}
			if len(batch) < chargeBatch {
				_ = pace.Wait(p.ctx) // a PN that closes delivers the rest at once
			}
			select {
			case now := <-expiry.C: // the queue of a busy PN is never empty
				p.cdrs.expire(now, callTimeout)
			default:
			}
		}
		select {
		case <-p.cdrs.ended:
		case now := <-expiry.C:
			p.cdrs.expire(now, callTimeout)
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
func (p *PN) charge(ctx context.Context, batch [][]byte) error {
	if p.cfg.Charge == nil {
		return errors.New("the PN is not a worker of the cluster")
	}
	records, err := decodeRecords(batch)
	if err != nil {
		return err
	}
	return p.cfg.Charge(ctx, records)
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
