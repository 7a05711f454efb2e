// Package echo is a built-in SIP agent for web calls. It answers every call with a
// spoken greeting and a line of chat, and then returns the caller's audio and chat.
//
// It speaks PCMU over UDP, is called directly, and registers nowhere. It is meant for
// one machine: a response is not retransmitted. A call without audio or requests for a
// minute is forgotten.
package echo

import (
	"bytes"
	"crypto/rand"
	_ "embed"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pion/rtp"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	"bellwether/media/offer"
	"bellwether/media/ua"
)

// Greeting is the first line of chat.
const Greeting = "Welcome to Bellwether. After the greeting you hear your own echo, and what you type comes back."

const (
	idleTimeout = time.Minute
	echoDelay   = 15 // packets
)

// Agent is safe for concurrent use.
type Agent struct {
	ua *ua.UA
	wg sync.WaitGroup

	mu    sync.Mutex
	calls map[string]*call // by Call-ID; nil after Close
}

type call struct {
	dialog  dialog.Dialog
	socket  *net.UDPConn
	remote  netip.AddrPort
	greeted bool
}

// Listen starts an agent at a free port of an address.
func Listen(name string, addr netip.Addr) (*Agent, error) {
	a := &Agent{calls: map[string]*call{}}
	a.mu.Lock()
	defer a.mu.Unlock()
	var err error
	a.ua, err = ua.Listen(ua.Config{
		Account: dialog.Account{User: name, Domain: addr.String(), Addr: netip.AddrPortFrom(addr, 0)},
		Handle:  a.handle, Log: slog.New(slog.DiscardHandler),
	})
	return a, err
}

// URI returns the agent's address.
func (a *Agent) URI() string {
	account := a.ua.Account()
	return "sip:" + account.User + "@" + account.Addr.String()
}

// Addr returns the address of the agent's SIP socket.
func (a *Agent) Addr() netip.AddrPort { return a.ua.Account().Addr }

// Close drops the calls and closes the sockets.
func (a *Agent) Close() error {
	a.mu.Lock()
	for _, c := range a.calls {
		_ = c.socket.Close()
	}
	a.calls = nil
	a.mu.Unlock()
	a.wg.Wait()
	return a.ua.Close()
}

func (a *Agent) handle(r dialog.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.calls[r.CallID()]
	if c != nil {
		_ = c.socket.SetReadDeadline(time.Now().Add(idleTimeout))
	}
	switch method := r.Method(); {
	case method == "INVITE" && a.calls != nil && (c != nil) == (r.ToTag() != ""):
		if err := a.answer(c, r); err != nil {
			r.Reply(488)
		}
	case c == nil:
		r.Reply(481)
	case method == "ACK" && !c.greeted:
		c.greeted = true
		a.say(c, []byte(Greeting))
	case method == "MESSAGE":
		if r.Reply(200); !bytes.HasPrefix(r.Body(), []byte("[Web c")) { // the proxy's introduction
			a.say(c, r.Body())
		}
	case method == "BYE":
		_ = c.socket.Close()
		fallthrough
	default:
		r.Reply(200)
	}
}

func (a *Agent) say(c *call, text []byte) {
	m := a.ua.Account().Request(&c.dialog, "MESSAGE")
	m.SetBody("text/plain;charset=UTF-8", text)
	a.ua.Send(m, nil)
}

// answer accepts an INVITE. c is nil unless that is a re-INVITE.
func (a *Agent) answer(c *call, r dialog.Request) error {
	session, err := offer.Parse(r.Body())
	if err != nil {
		return err
	}
	pcmu, _ := offer.Lookup(offer.PCMU)
	audio := slices.IndexFunc(session.Media, func(m offer.Media) bool { _, ok := offer.Find(m.Codecs, pcmu); return ok })
	if audio < 0 {
		return errors.New("PCMU is not offered")
	}
	account := a.ua.Account()
	if c == nil {
		from, _ := r.From()
		tag := rand.Text()
		c = &call{dialog: dialog.Dialog{
			CallID: r.CallID(), From: "<" + a.URI() + ">;tag=" + tag, LocalTag: tag, To: from.URI, RemoteTag: from.Tag(), Transport: sipmsg.UDP,
		}}
		if c.socket, err = net.ListenUDP("udp", &net.UDPAddr{IP: account.Addr.Addr().AsSlice()}); err != nil {
			return err
		}
		a.calls[c.dialog.CallID] = c
		a.wg.Go(func() { a.echo(c) })
		r.Respond(r.Response(180, "", tag))
	}
	c.dialog.Refresh(r.Message)
	theirs := session.Media[audio]
	c.remote = netip.AddrPortFrom(theirs.Addr, theirs.Port)
	answer := offer.Session{ID: 1, Version: session.Version, Addr: account.Addr.Addr()}
	for _, m := range session.Media {
		answer.Media = append(answer.Media, m.Rejected())
	}
	answer.Media[audio] = offer.Media{
		Kind: offer.Audio, Port: c.socket.LocalAddr().(*net.UDPAddr).AddrPort().Port(), Proto: theirs.Proto,
		Codecs: []offer.Codec{pcmu}, Direction: theirs.Direction.Reverse(),
	}
	ok := r.Response(200, "", c.dialog.LocalTag)
	ok.Add(sipmsg.Contact, account.Contact(sipmsg.UDP))
	ok.SetBody("application/sdp", answer.Marshal())
	r.Respond(ok)
	return nil
}

// speech is the spoken greeting in PCMU, made by:
//
//	espeak-ng -v en-us -s 165 --stdout "Hello! Speak, and you hear your echo." | sox - -r 8000 greeting.ul vol 0.7
//
//go:embed greeting.ul
var speech []byte

// echo sends a packet for each one of the caller, until the call's socket is closed.
func (a *Agent) echo(c *call) {
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		_ = c.socket.Close()
		delete(a.calls, c.dialog.CallID)
	}()
	unplayed := slices.Clone(speech)
	for buf := make([]byte, 1500); ; {
		_ = c.socket.SetReadDeadline(time.Now().Add(idleTimeout))
		n, err := c.socket.Read(buf)
		if err != nil {
			return
		}
		var p rtp.Packet
		if p.Unmarshal(buf[:n]) != nil || p.PayloadType != uint8(g711.PCMU) {
			continue
		}
		if len(unplayed) <= echoDelay*len(p.Payload) {
			unplayed = append(unplayed, p.Payload...)
		}
		unplayed = unplayed[copy(p.Payload, unplayed):] // p.Payload is part of buf
		buf[8]++                                        // another SSRC
		a.mu.Lock()
		remote := c.remote
		a.mu.Unlock()
		_, _ = c.socket.WriteToUDPAddrPort(buf[:n], remote)
	}
}
