//go:build soak

package sim

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

func TestAHandsetThatRequiresPreconditionsReachesVoicemail(t *testing.T) {
	simulate(t, "preconditions", setup{1, 3, methods[0]}, func(c *cluster) {
		h, admin := c.openHandsets(1)[0], c.all[0].admin
		c.set(state.MediaRelaySetting, state.RelayNever)
		_, err := admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Password: "simulated", Users: []string{"8000"}}.Subscribers())
		c.must(err)
		for _, user := range []string{h.number, "8000"} {
			c.await("the mailbox is created", func() error {
				_, err := admin.SetMailbox(c.t.Context(), user, api.MailboxChange{})
				return err
			})
		}
		c.await("the pair is in sync", c.healthy)
		for _, number := range []string{"*97", "8000"} {
			h.callWithPreconditions(number, 0)
			h.callWithPreconditions(number, 487)
		}
	})
}

// callWithPreconditions completes a call, or cancels it and expects a status other than 0.
func (h *handset) callWithPreconditions(number string, cancelled int) {
	account, responses := dialog.Account{User: h.number, Domain: domain, Addr: h.local, Transport: sipmsg.UDP}, make(chan *sipmsg.Message, 100)
	d := account.New(fmt.Sprint(number, "-", cancelled), "", "sip:"+number+"@"+domain)
	h.calls.Store(d.CallID, responses)
	exchange := func(m *sipmsg.Message, status int, method string) *sipmsg.Message {
		_, _ = h.conn.WriteToUDPAddrPort(m.Bytes(), h.proxy)
		for got := []int{}; ; {
			select {
			case r := <-responses:
				if _, of := r.CSeq(); r.Status() == status && of == method {
					return r
				}
				got = append(got, r.Status())
			case <-time.After(5 * time.Second):
				h.c.t.Fatalf("%s to %s: got %v, want %d to the %s", m.Method(), number, got, status, method)
			}
		}
	}
	offer := func(method, bearer string) *sipmsg.Message {
		m := account.Request(&d, method)
		m.Add(sipmsg.Require, "precondition")
		m.Add(sipmsg.Supported, "100rel")
		m.SetBody(sdp.ContentType, fmt.Appendf(nil, "v=0\r\nc=IN IP4 %s\r\nm=audio 4000 RTP/AVP 8\r\na=curr:qos local %s\r\na=des:qos mandatory local sendrecv\r\n", h.local.Addr(), bearer))
		return m
	}
	invite := offer("INVITE", "none")
	first, _ := invite.CSeq()
	progress := exchange(invite, 183, "INVITE")
	d = d.Confirm(progress)
	rseq, _ := progress.Value(sipmsg.RSeq)
	prack := account.Request(&d, "PRACK")
	prack.Add(sipmsg.RAck, fmt.Sprint(rseq, " ", first, " INVITE"))
	if exchange(prack, 200, "PRACK"); cancelled != 0 {
		exchange(dialog.Cancel(invite), cancelled, "INVITE")
		exchange(offer("UPDATE", "sendrecv"), 481, "UPDATE")
		return
	}
	time.Sleep(20 * time.Second) // a slow bearer
	exchange(offer("UPDATE", "sendrecv"), 200, "INVITE")
	_, _ = h.conn.WriteToUDPAddrPort(account.ACK(&d, first).Bytes(), h.proxy)
	time.Sleep(time.Second)
	exchange(account.Request(&d, "BYE"), 200, "BYE")
}
