//go:build soak

package sim

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/icholy/digest"

	"bellwether/appliance/lab/crowd"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/cscf/service/sms/pdu"
	"bellwether/cscf/sipmsg"
)

const textsPerFault = 100 // at least

// TestTextsOutlastFaults has handsets text each other throughout SIM_FAULTS random faults. Each
// text must arrive, in order, and again only if no 202 has confirmed its RP-ACK.
func TestTextsOutlastFaults(t *testing.T) {
	seed, total := number(t, "SIM_SEED", mathrand.Uint64N(1e9)), number(t, "SIM_FAULTS", 2*faultsEach)
	for done := uint64(0); done < total; done, seed = done+faultsEach, seed+1 {
		simulate(t, "texts", setup{seed, 3, methods[seed%2]}, func(c *cluster) {
			faults, handsets := min(faultsEach, total-done), c.openHandsets(20)
			var writers sync.WaitGroup
			var over atomic.Bool
			var sent atomic.Uint64
			for i, h := range handsets {
				writers.Go(func() {
					for c.t.Context().Err() == nil && (!over.Load() || sent.Load() < faults*textsPerFault) {
						time.Sleep(mathrand.N(1500 * ms))
						h.text(handsets[(i+1)%len(handsets)].number)
						sent.Add(1)
					}
				})
			}
			for range faults {
				if c.random.IntN(2) == 0 {
					c.giveBack()
				}
				c.suffer(pick(c, possible(c.t, c.nodes)...))
			}
			c.t.Logf("%d texts during the faults", sent.Load())
			over.Store(true)
			writers.Wait()
			c.judgeTexts(handsets)
		})
	}
}

func TestWaitingTextsOutlastTheRemovalOfANode(t *testing.T) {
	for _, ch := range []change{removeLeader, removeDead} {
		simulateChanges(t, ch.name, setup{1, 3, methods[0]}, func(c *cluster) {
			handsets := c.openHandsets(6)
			for i, h := range handsets {
				to := handsets[(i+1)%len(handsets)]
				to.ignoresTexts.Store(true)
				for range 3 {
					h.text(to.number)
				}
			}
			for _, h := range handsets {
				h.registerFor(0)
			}
			c.undergo(ch, false)
			page, err := c.all[0].admin.ListSMS(c.t.Context(), api.SMSQuery{Waiting: true, Limit: 1})
			if c.must(err); page.Waiting != 3*len(handsets) {
				c.t.Errorf("%d texts wait", page.Waiting)
			}
			for _, h := range handsets {
				h.proxy = c.all[0].proxy()
				h.ignoresTexts.Store(false)
				h.registerFor(600000)
			}
			c.judgeTexts(handsets)
		})
	}
}

func (c *cluster) judgeTexts(handsets []*handset) {
	c.await("every text is delivered", func() error {
		page, err := c.all[0].admin.ListSMS(c.t.Context(), api.SMSQuery{Waiting: true, Limit: 3})
		if page.Waiting > 0 {
			return fmt.Errorf("%+v", page)
		}
		return err
	})
	var sent, resubmitted, repeats int
	var delays []time.Duration
	for i, from := range handsets {
		to := handsets[(i+1)%len(handsets)]
		to.mu.Lock()
		if len(to.delays) != from.sent {
			c.t.Errorf("%s has %d of %d texts", to.number, len(to.delays), from.sent)
		}
		sent, resubmitted, repeats, delays = sent+from.sent, resubmitted+from.resubmitted, repeats+to.repeats, append(delays, to.delays...)
		to.mu.Unlock()
	}
	slices.Sort(delays)
	c.t.Logf("%d texts, %d submitted again, %d repeated after a lost RP-ACK; delay: median %v, 99 %% %v, longest %v",
		sent, resubmitted, repeats, delays[len(delays)/2], delays[len(delays)*99/100], delays[len(delays)-1])
}

// handset sends numbered texts over UDP to one other handset.
type handset struct {
	c                 *cluster
	conn              machine.UDPConn
	local, proxy      netip.AddrPort
	number            string
	sent, resubmitted int
	awaited           sync.Map // channels, by the Call-ID of a response or "report " and In-Reply-To
	calls             sync.Map // channels for all responses, by Call-ID
	ignoresTexts      atomic.Bool

	mu        sync.Mutex
	delays    []time.Duration // of each text received
	confirmed map[int]bool    // the texts whose RP-ACK got its 202
	repeats   int
}

func (c *cluster) openHandsets(n int) (all []*handset) {
	host := machine.Machine{Virtual: c.phones.Start("handsets")}
	for i := range n {
		h := &handset{
			c: c, number: strconv.Itoa(7000 + i), confirmed: map[int]bool{},
			local: netip.AddrPortFrom(address(100), uint16(7000+i)), proxy: c.all[i%len(c.all)].proxy(),
		}
		_, err := c.all[0].admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Password: "simulated", Users: []string{h.number}}.Subscribers())
		c.must(err)
		h.conn, err = host.ListenUDP(net.ListenConfig{}, "udp", h.local)
		c.must(err)
		context.AfterFunc(c.t.Context(), func() { _ = h.conn.Close() })
		go h.listen()
		time.Sleep(pace)
		h.registerFor(600000)
		all = append(all, h)
	}
	return all
}

func (h *handset) request(method, uri string) *sipmsg.Message {
	m := sipmsg.NewRequest(method, uri)
	m.Add(sipmsg.ViaHeader, "SIP/2.0/UDP "+h.local.String()+";branch=z9hG4bK"+rand.Text())
	m.Add(sipmsg.MaxForwards, "70")
	m.Add(sipmsg.From, "<sip:"+h.number+"@"+domain+">;tag=1")
	m.Add(sipmsg.To, "<"+uri+">")
	m.Add(sipmsg.CallID, rand.Text())
	m.Add(sipmsg.CSeq, "1 "+method)
	return m
}

func (h *handset) registerFor(seconds int) {
	attempt := func(credentials ...string) *sipmsg.Message {
		m := h.request("REGISTER", "sip:"+domain)
		m.Set(sipmsg.To, "<sip:"+h.number+"@"+domain+">")
		m.Add(sipmsg.Contact, "<sip:"+h.local.String()+">;+g.3gpp.smsip;expires="+strconv.Itoa(seconds))
		for _, value := range credentials {
			m.Add(sipmsg.Authorization, value)
		}
		return h.transact(m)
	}
	value, _ := attempt().Value(sipmsg.WWWAuthenticate)
	challenge, err := digest.ParseChallenge(value)
	h.c.must(err)
	credentials, err := digest.Digest(challenge, digest.Options{Method: "REGISTER", URI: "sip:" + domain, Username: h.number + "@" + domain, Password: "simulated", Count: 1})
	h.c.must(err)
	if status := attempt(credentials.String()).Status(); status != 200 {
		h.c.t.Fatalf("the REGISTER of %s gets %d", h.number, status)
	}
}

func (h *handset) await(key string) chan *sipmsg.Message {
	c := make(chan *sipmsg.Message, 1)
	h.awaited.Store(key, c)
	return c
}

func (h *handset) arrived(key string, m *sipmsg.Message) {
	if c, ok := h.awaited.LoadAndDelete(key); ok {
		c.(chan *sipmsg.Message) <- m
	}
}

// transact has the timers E and F of RFC 3261.
func (h *handset) transact(m *sipmsg.Message) *sipmsg.Message {
	final := h.await(m.CallID())
	for began, wait := time.Now(), 500*ms; time.Since(began) < 32*time.Second; wait = min(2*wait, 4*time.Second) {
		_, _ = h.conn.WriteToUDPAddrPort(m.Bytes(), h.proxy)
		select {
		case resp := <-final:
			return resp
		case <-time.After(wait):
		}
	}
	return m.Response(408, "", "")
}

// text submits the next text until the centre acknowledges it.
func (h *handset) text(to string) {
	c := pdu.Split(fmt.Sprint(h.sent, time.Now().UnixMilli()), 0)[0]
	tpdu := slices.Concat([]byte{1, byte(h.sent)}, pdu.NewAddress(to), []byte{0, 0, c.Length}, c.Data)
	for ; h.c.t.Context().Err() == nil; h.resubmitted++ {
		m := h.request("MESSAGE", "tel:+7")
		m.SetBody(pdu.ContentType, append([]byte{0, 1, 0, 2, 0x91, 0xf7, byte(len(tpdu))}, tpdu...))
		if report := h.await("report " + m.CallID()); h.transact(m).Status() == 202 {
			select {
			case r := <-report:
				if r.Body()[0] == 3 {
					h.sent++
					return
				}
			case <-time.After(35 * time.Second): // TR1M
			}
		}
		time.Sleep(2 * time.Second)
	}
}

func (h *handset) listen() {
	buffer, seen := make([]byte, 4096), map[string]bool{}
	for {
		n, from, err := h.conn.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return
		}
		switch m, err := sipmsg.Parse(slices.Clone(buffer[:n])); {
		case err != nil: // a keep-alive
		case m.Status() > 100:
			if call, ok := h.calls.Load(m.CallID()); ok {
				call.(chan *sipmsg.Message) <- m
			} else {
				h.arrived(m.CallID(), m)
			}
		case m.IsRequest():
			_, _ = h.conn.WriteToUDPAddrPort(m.Response(200, "", "1").Bytes(), from)
			if m.Method() == "NOTIFY" && bytes.Contains(m.Body(), []byte(`event="deactivated"`)) {
				h.arrived("deactivated", m)
			}
			if via, _ := m.TopVia(); m.Method() == "MESSAGE" && !seen[via.Branch()] {
				seen[via.Branch()] = true
				h.receive(m)
			}
		}
	}
}

func (h *handset) receive(m *sipmsg.Message) {
	for callID := range m.Named("In-Reply-To") {
		h.arrived("report "+callID, m)
		return
	}
	if h.ignoresTexts.Load() {
		return
	}
	body := m.Body()
	d, err := pdu.ParseDeliver(body[body[2]+5:])
	h.c.check(err)
	var n int
	var written int64
	_, err = fmt.Sscan(pdu.Join(d.Content), &n, &written)
	h.c.check(err)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch next := len(h.delays); {
	case n == next:
		h.delays = append(h.delays, time.Since(time.UnixMilli(written)).Round(ms))
	case n == next-1 && !h.confirmed[n]:
		h.repeats++
	default:
		h.c.t.Errorf("%s: %s gets text %d in place of %d", time.Now().Format(timeFormat), h.number, n, next)
	}
	centre, _ := m.Value(sipmsg.PAssertedIdentity)
	ack := h.request("MESSAGE", strings.Trim(centre, "<>"))
	ack.AddNamed("In-Reply-To", m.CallID())
	ack.SetBody(pdu.ContentType, []byte{2, body[1]})
	go func() {
		status := h.transact(ack).Status()
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.confirmed[n] = status == 202; status != 202 {
			h.c.story.tell("%s: the RP-ACK of text %d gets %d", h.number, n, status)
		}
	}()
}
