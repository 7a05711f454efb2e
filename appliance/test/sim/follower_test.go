//go:build !race || soak

package sim

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const followerPassword = "simulated"

// follower is a phone or a provider that dials whatever a REFER or a 3xx tells it. It answers all
// calls, and retransmits nothing.
type follower struct {
	dialog.Account
	c     *cluster
	conn  machine.UDPConn
	proxy netip.AddrPort
	trunk bool // it follows nothing

	ignoresReplaces atomic.Bool // as baresip 1.0 does

	mu        sync.Mutex
	waiting   map[string]chan *sipmsg.Message // by branch
	calls     []*dialog.Dialog
	dialled   []string                                     // the user parts of the calls that it has answered
	redirects func(invite *sipmsg.Message) *sipmsg.Message // may be nil, and may return nil
}

func (c *cluster) follower(user string, at, proxy netip.AddrPort) *follower {
	host := c.phones
	if at.Addr() != address(100) {
		host = c.provider
	}
	conn, err := host.Start(user).ListenUDP(at)
	c.must(err)
	f := &follower{
		Account: dialog.Account{User: user, Password: followerPassword, Domain: domain, Addr: at, Transport: sipmsg.UDP},
		c:       c, conn: conn, proxy: proxy, trunk: host == c.provider, waiting: map[string]chan *sipmsg.Message{},
	}
	c.t.Cleanup(func() { _ = conn.Close() }) // it ends receive
	go f.receive()
	return f
}

func (f *follower) locked(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fn()
}

func (f *follower) send(m *sipmsg.Message, to netip.AddrPort) {
	_, _ = f.conn.WriteToUDPAddrPort(m.Bytes(), to) // else nothing answers
}

func (f *follower) receive() {
	for buf := make([]byte, 1<<16); ; {
		n, from, err := f.conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		m, err := sipmsg.Parse(slices.Clone(buf[:n]))
		switch {
		case err != nil, m.Method() == "ACK" && m.IsRequest():
		case m.IsRequest():
			f.send(f.answer(m), from)
		case m.Status() >= 200:
			via, _ := m.TopVia()
			f.locked(func() {
				if final := f.waiting[via.Branch()]; final != nil {
					delete(f.waiting, via.Branch())
					final <- m
				}
			})
		}
	}
}

func (f *follower) answer(m *sipmsg.Message) *sipmsg.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	d := dialog.Accept(m)
	switch m.Method() {
	case "REFER":
		go f.follow(slices.Collect(m.Values(sipmsg.ReferTo)))
		return d.Response(m, 202, "", f.Contact(sipmsg.UDP))
	case "BYE":
		f.calls = slices.DeleteFunc(f.calls, func(d *dialog.Dialog) bool { return d.Matches(m) })
	case "INVITE":
		if m.ToTag() != "" {
			return f.withAudio(d.Response(m, 200, "", f.Contact(sipmsg.UDP)))
		}
		if f.redirects != nil && f.redirects(m) != nil {
			return f.redirects(m)
		}
		u, _ := sipmsg.ParseURI(m.RequestURI())
		f.calls, f.dialled = append(f.calls, &d), append(f.dialled, u.User)
		return f.withAudio(d.Response(m, 200, "", f.Contact(sipmsg.UDP)))
	}
	return m.Response(200, "", d.LocalTag)
}

func (f *follower) withAudio(m *sipmsg.Message) *sipmsg.Message {
	m.SetBody("application/sdp", fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %[1]v\r\ns=-\r\nc=IN IP4 %[1]v\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n", f.Addr.Addr()))
	return m
}

// ask returns the final response to a request of a dialog, past one challenge.
func (f *follower) ask(d *dialog.Dialog, method string, headers ...string) *sipmsg.Message {
	var m *sipmsg.Message
	f.locked(func() { m = f.Request(d, method) })
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		m.AddNamed(name, value)
	}
	if method == "INVITE" {
		f.withAudio(m)
	}
	resp := f.exchange(m)
	if resp.Status() == 401 || resp.Status() == 407 {
		return f.exchange(f.Authorize(d, m, resp))
	}
	return resp
}

func (f *follower) exchange(m *sipmsg.Message) *sipmsg.Message {
	via, _ := m.TopVia()
	final := make(chan *sipmsg.Message, 1)
	f.locked(func() { f.waiting[via.Branch()] = final })
	f.send(m, f.proxy)
	select {
	case resp := <-final:
		if m.Method() == "INVITE" && resp.Status() >= 300 {
			ack := sipmsg.NewRequest("ACK", m.RequestURI())
			for _, h := range []sipmsg.Header{sipmsg.ViaHeader, sipmsg.From, sipmsg.To, sipmsg.CallID} {
				value, _ := resp.Value(h)
				ack.Add(h, value)
			}
			cseq, _ := m.CSeq()
			ack.Add(sipmsg.CSeq, fmt.Sprint(cseq, " ACK"))
			f.send(ack, f.proxy)
		}
		return resp
	case <-time.After(time.Second):
		return m.Response(408, "", "")
	}
}

func (f *follower) register() error {
	d := f.New(rand.Text(), "", f.AOR())
	f.Retarget(&d, "sip:"+domain)
	if status := f.ask(&d, "REGISTER", "Expires: 3600").Status(); status != 200 {
		return fmt.Errorf("the REGISTER of %s gets %d", f.User, status)
	}
	return nil
}

// dial returns the dialog of a call; nil if it is refused.
func (f *follower) dial(uri string, headers ...string) (*dialog.Dialog, *sipmsg.Message) {
	return f.dialAs(f.User, uri, headers...)
}

func (f *follower) dialAs(user, uri string, headers ...string) (*dialog.Dialog, *sipmsg.Message) {
	as := f.Account
	as.User = user
	d := as.New(rand.Text(), "", uri)
	resp := f.ask(&d, "INVITE", headers...)
	if resp.Status() >= 300 {
		if resp.Status() < 400 && !f.trunk {
			f.follow(slices.Collect(resp.Elements(sipmsg.Contact)))
		}
		return nil, resp
	}
	d = d.Confirm(resp)
	f.send(f.ACK(&d, d.CSeq), f.proxy)
	f.locked(func() { f.calls = append(f.calls, &d) })
	return &d, resp
}

// follow dials each address as it is written. If that fails it dials the bare number in its own
// domain, without Replaces, as many phones do at once.
func (f *follower) follow(addresses []string) {
	for _, address := range addresses {
		uri, query, _ := strings.Cut(strings.Trim(address, "<>"), "?")
		if f.ignoresReplaces.Load() {
			f.dial(uri)
			continue
		}
		var headers []string
		if escaped, ok := strings.CutPrefix(query, "Replaces="); ok {
			value, _ := url.QueryUnescape(escaped)
			headers = []string{"Replaces: " + value}
		}
		if _, err := sipmsg.ParseURI(uri); err == nil && !sipmsg.IsSIPS(uri) {
			if d, _ := f.dial(uri, headers...); d != nil {
				continue
			}
		}
		number, _, _ := strings.Cut(uri[strings.Index(uri, ":")+1:], "@")
		number, _ = url.PathUnescape(number)
		f.dial("sip:" + strings.TrimPrefix(number, "#31#") + "@" + domain)
	}
}

// lastCall returns nil if there is none.
func (f *follower) lastCall() (d *dialog.Dialog) {
	f.locked(func() {
		if len(f.calls) > 0 {
			d = f.calls[len(f.calls)-1]
		}
	})
	return d
}

// reset ends all calls, and returns what was dialled since the last time.
func (f *follower) reset() (dialled []string) {
	for d := f.lastCall(); d != nil; d = f.lastCall() {
		f.ask(d, "BYE")
		f.locked(func() { f.calls = slices.DeleteFunc(f.calls, func(other *dialog.Dialog) bool { return other == d }) })
	}
	f.locked(func() { dialled, f.dialled, f.redirects = f.dialled, nil, nil })
	return dialled
}
