//go:build integration || soak

package webcall

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// oneContactPBX keeps the last contact of the proxies' account. Its queue 600 is answered by the
// member that the visitor's subject names, and any other number demands another codec.
type oneContactPBX struct {
	*ua.UA

	mu      sync.Mutex
	contact string
	dialogs map[string]dialog.Dialog // by member
	bounced []string                 // Request-URIs
	notices []string                 // of an interruption
}

func startOneContactPBX(t *testing.T, addr netip.Addr) *oneContactPBX {
	t.Helper()
	p := &oneContactPBX{dialogs: map[string]dialog.Dialog{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	p.UA, err = ua.Listen(ua.Config{
		Account: dialog.Account{User: "pbx", Domain: "other-name.test", Addr: netip.AddrPortFrom(addr, 5060)},
		Handle:  p.handle, Log: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	t.Cleanup(func() { _ = p.Close() })
	return p
}

func (p *oneContactPBX) describe(m *sipmsg.Message) {
	m.SetBody("application/sdp", fmt.Appendf(nil,
		"v=0\r\no=- 1 1 IN IP4 %[1]v\r\ns=-\r\nc=IN IP4 %[1]v\r\nt=0 0\r\nm=audio 40000 RTP/AVP 0\r\na=inactive\r\n", p.Account().Addr.Addr()))
}

func (p *oneContactPBX) handle(r dialog.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Method() == "REGISTER" {
		p.contact = dialog.Contact(r.Message)
	} else if strings.HasPrefix(string(r.Body()), "[Web chat] Not delivered: ") {
		p.bounced = append(p.bounced, r.RequestURI())
	} else if strings.HasPrefix(string(r.Body()), "[Web chat] The connection was interrupted.") {
		p.notices = append(p.notices, string(r.Body()))
	}
	switch {
	case r.Method() != "INVITE":
		r.Reply(200)
	case r.ToTag() == "" && !strings.HasPrefix(r.RequestURI(), "sip:600@"):
		m := r.Response(488, "", "pbx")
		m.Add(sipmsg.Warning, `305 pbx "only G.729"`)
		r.Respond(m)
	default:
		d := dialog.Accept(r.Message)
		ok := d.Response(r.Message, 200, "", p.Account().ContactIn(&d))
		for member := range r.Named("X-Member") {
			ok.Add(sipmsg.PAssertedIdentity, "<"+p.phone(member).AOR()+">")
			p.dialogs[member] = d
		}
		p.describe(ok)
		r.Respond(ok)
	}
}

func (p *oneContactPBX) phone(member string) dialog.Account {
	a := p.Account()
	a.User = member
	return a
}

func (p *oneContactPBX) registered() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.contact
}

func (p *oneContactPBX) send(t *testing.T, d *dialog.Dialog, m *sipmsg.Message, want int) *sipmsg.Message {
	t.Helper()
	r, err := p.Do(t.Context(), d, m)
	if must(t, err); r.Status() != want {
		t.Fatalf("got %d, want %d for\n%s", r.Status(), want, m.Bytes())
	}
	return r.Message
}

// write sends a member's line to a contact, outside the dialog.
func (p *oneContactPBX) write(t *testing.T, member, contact string, want int) (text string) {
	t.Helper()
	d := p.phone(member).New(rand.Text(), "", contact)
	m := p.Account().Request(&d, "MESSAGE")
	m.SetBody("text/plain", []byte(d.CallID))
	p.send(t, &d, m, want)
	return d.CallID
}

// replace has a member take the call of another.
func (p *oneContactPBX) replace(t *testing.T, member, by string) *dialog.Dialog {
	t.Helper()
	p.mu.Lock()
	old := p.dialogs[member]
	p.mu.Unlock()
	d := p.phone(by).New(rand.Text(), "", old.Target)
	m := p.Account().Request(&d, "INVITE")
	m.AddNamed("Replaces", old.CallID+";to-tag="+old.RemoteTag+";from-tag="+old.LocalTag)
	p.describe(m)
	d = d.Confirm(p.send(t, &d, m, 200))
	p.Send(p.Account().ACK(&d, d.CSeq), nil)
	return &d
}

func (c *client) reads(t *testing.T, text string) {
	t.Helper()
	if got := c.expect(t, protocol.Text).Text; got != text {
		t.Fatalf("the visitor reads %q, want %q", got, text)
	}
}

// Three visitors chat at three proxies with three members of one queue.
//
//test:soak
func TestEveryReplyArrivesWithOneContactForThreeProxies(t *testing.T) {
	t.Parallel()
	host, spec := loopback.Network(), newSpec(t)
	pbx := startOneContactPBX(t, host(10))
	for i := 1; i <= 3; i++ {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{
			Name: fmt.Sprint("n", i), Address: host(i), Workers: []string{fmt.Sprint("w", i)},
			Setup: []string{fmt.Sprintf(`webcall: {server: %v, user: web, register: true, visitor_calls: 0, headers: {X-Member: "{subject}"}}`, host(10))},
		})
	}
	nodes := e2e.Start(t, spec)
	c := cluster{Cluster: nodes, admin: nodes.Node("n3").Admin}
	c.prepare(t)
	c.addGroup(t, "g729", "--agent 729@pbx.test")
	c.addGroup(t, "queue", "--wrap-up 0s --agent 600@pbx.test")
	proxyOf := func(node int) string { return fmt.Sprintf("ws://%v:8080/ws", host(node)) }
	contactOf := func(node int) string { return fmt.Sprintf("sip:web@%v:7060", host(node)) }
	chat := func(member string) protocol.Message {
		return protocol.Message{Type: protocol.WebCall, Seq: 1, Call: rand.Text(), Group: "queue", Subject: member, Chat: true}
	}

	ws, _, err := websocket.Dial(t.Context(), proxyOf(3), nil)
	must(t, err)
	must(t, ws.Write(t.Context(), websocket.MessageText, chat("left").Append(nil)))
	for b := []byte(nil); !strings.HasPrefix(string(b), "<OK"); must(t, err) {
		_, b, err = ws.Read(t.Context())
	}
	_ = ws.Close(4001, "") // the record shows whether the proxy has read it

	members, visitors, oks := []string{"alice", "bob", "carol"}, make([]*client, 3), make([]protocol.Message, 3)
	for i, member := range members {
		visitors[i] = connect(t, proxyOf(i+1))
		visitors[i].send(t, chat(member))
		oks[i] = visitors[i].expect(t, protocol.OK)
		visitors[i].send(t, protocol.Message{Type: protocol.ACK})
	}
	replies, last := 0, map[string]string{}
	converse := func() {
		for range 8 {
			for i, member := range members {
				last[member] = pbx.write(t, member, pbx.registered(), 200)
				if replies < len(members) {
					if ok := visitors[i].expect(t, protocol.OK); ok.Answerer != "" {
						t.Errorf("after the first reply the answerer is %q", ok.Answerer)
					}
				}
				visitors[i].reads(t, last[member])
				replies++
			}
		}
	}
	converse()
	pbx.write(t, "eve", contactOf(2), 480)
	eventually.Holds(t, soak.HangTimeout, "eve is told that she has no visitor", func() error {
		pbx.mu.Lock()
		defer pbx.mu.Unlock()
		if !slices.Equal(pbx.bounced, []string{pbx.phone("eve").AOR()}) {
			return fmt.Errorf("%q were told", pbx.bounced)
		}
		return nil
	})

	c.server(t)
	pbx.mu.Lock()
	pbx.contact = contactOf(1) // as after its refresh
	pbx.mu.Unlock()
	c.Node("n1").Kill()
	during := pbx.write(t, "alice", contactOf(3), 200)
	eventually.Holds(t, soak.HangTimeout, "another proxy registers", func() error {
		if pbx.registered() == contactOf(1) {
			return fmt.Errorf("the contact is %s", contactOf(1))
		}
		return nil
	})
	resume := chat("")
	visitors[0], resume.Resume = connect(t, oks[0].Backup), oks[0].Token
	visitors[0].send(t, resume)
	visitors[0].answeredBy(t, "alice")
	visitors[0].reads(t, during)
	eventually.Holds(t, soak.HangTimeout, "each member is told which line was the last to arrive", func() error {
		pbx.mu.Lock()
		defer pbx.mu.Unlock()
		told := func(line string) bool { return strings.Contains(strings.Join(pbx.notices, " "), line) }
		if !told(last["bob"]) || !told(last["carol"]) || !told(last["alice"]) && !told(during) {
			return fmt.Errorf("they read %q", pbx.notices)
		}
		return nil
	})
	converse()
	e2e.Progress("all %d replies arrived", replies+1)

	d := pbx.replace(t, "carol", "dave")
	visitors[2].answeredBy(t, "dave")
	reply := pbx.write(t, "dave", pbx.registered(), 200)
	visitors[2].answeredBy(t, "dave") // now as a person
	visitors[2].reads(t, reply)
	pbx.write(t, "carol", pbx.registered(), 480)
	pbx.send(t, d, pbx.Account().Request(d, "BYE"), 200)
	visitors[2].expect(t, protocol.EndCall)

	refused := connect(t, proxyOf(3))
	refused.send(t, protocol.Message{Type: protocol.WebCall, Group: "g729", Audio: true})
	refused.refused(t, protocol.Reject, 488, "")
	eventually.Holds(t, soak.HangTimeout, "the log and the records have the causes", func() error {
		if log, _ := os.ReadFile(c.Node("n3").LogFile()); !strings.Contains(string(log), "only G.729; the SIP system must accept") {
			return fmt.Errorf("the log ends with %s", c.Node("n3").LogTail(3))
		}
		page, err := c.admin.CallRecords(t.Context(), api.CallRecordQuery{})
		if err == nil && !slices.ContainsFunc(page.Records, func(r api.CallRecord) bool { return r.Reason == "the visitor left the page" }) {
			err = fmt.Errorf("the records are %+v", page.Records)
		}
		return err
	})
}
