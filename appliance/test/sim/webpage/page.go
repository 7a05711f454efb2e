// Package webpage is the browser of a visitor in the test of chains. It follows the web-call protocol
// as the widget does, over raw TCP and with the audio in frames.
//
// It shares with the product only the protocol's parser and G.711. It places each call once: one that
// it cannot place or resume leads to the message form.
//
// A Page has one lock, which every exported method and every event takes.
package webpage

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/machine"
	"bellwether/media/codec/g711"
	"bellwether/media/webcall/protocol"
)

const (
	frameTime    = 20 * time.Millisecond
	frameSize    = chain.Rate / 50
	probeEvery   = time.Second
	echoTimeout  = 2 * time.Second // since the last message
	retryPause   = 100 * time.Millisecond
	callPatience = 30 * time.Second
	chatPatience = 5 * time.Minute
	messageTries = 10
)

// Config describes a call.
type Config struct {
	Machine machine.Machine
	Proxies []string // host:port; the first is tried first
	Visit   chain.Visit
	Trace   func(sent bool, m protocol.Message)
}

// Page is one call or chat.
type Page struct {
	cfg Config
	id  string

	mu            sync.Mutex
	visit         chain.Visit
	conn          net.Conn // nil between two connections
	seq           uint32
	proxy, backup string
	token         string
	lineIDs       []string
	ending        bool // the visitor has hung up
	heard         []int16
}

// Open places a call.
func Open(cfg Config) *Page {
	p := &Page{cfg: cfg, id: rand.Text(), visit: cfg.Visit, proxy: cfg.Proxies[0]}
	go p.run()
	return p
}

func (p *Page) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// Listen begins what Visit hears.
func (p *Page) Listen() { p.locked(func() { p.heard = nil }) }

// Hear notes the tones since Listen, in a window of so many samples.
func (p *Page) Hear(window int) {
	p.locked(func() { p.visit.Tones, _ = chain.Hear(p.heard, max(window, 1)) })
}

// Visit returns what the page knows.
func (p *Page) Visit() (v chain.Visit) {
	p.locked(func() { v = p.visit })
	return v
}

// Proxy returns the host and port that has the call.
func (p *Page) Proxy() (proxy string) {
	p.locked(func() { proxy = p.proxy })
	return proxy
}

// Do begins an action of the visitor.
func (p *Page) Do(a chain.Action) {
	p.locked(func() {
		switch v := &p.visit; a.Verb {
		case "write":
			p.send(protocol.Message{Type: protocol.Text, ID: rand.Text(), Text: "a question of " + v.Name})
		case "key":
			p.send(protocol.Message{Type: protocol.DTMF, Digit: a.Target[0]})
		case "reload":
			p.disconnect()
		case "offline", "online":
			v.Offline = a.Verb == "offline"
			p.disconnect()
		case "close":
			v.Over, v.Blind = true, true
			p.disconnect()
		case "hangup", "leave":
			p.hangUp()
			if a.Verb == "leave" {
				go p.leaveMessage()
			}
		}
	})
}

func (p *Page) hangUp() {
	v := &p.visit
	if v.Over {
		return
	}
	v.Over, v.Blind, p.ending = true, p.conn == nil, !v.Offline
	p.send(protocol.Message{Type: protocol.EndCall, Code: 200})
}

func (p *Page) disconnect() {
	if p.conn != nil {
		_ = p.conn.Close() // it may be broken
		p.conn = nil
	}
}

func (p *Page) send(m protocol.Message) {
	if p.conn == nil {
		return
	}
	p.seq++
	m.Seq, m.Call = p.seq, p.id
	p.cfg.Trace(true, m)
	_, _ = p.conn.Write(protocol.AppendFrame(nil, m.Append(nil))) // the reader finds it broken
}

// run connects again and again, until the call is over or cannot be resumed.
func (p *Page) run() {
	patience := callPatience
	if p.cfg.Visit.Chat {
		patience = chatPatience
	}
	for try, attached := 0, time.Now(); ; try++ {
		var at string
		var done, offline, placed bool
		p.locked(func() {
			all := slices.DeleteFunc(append([]string{p.proxy, p.backup}, p.cfg.Proxies...), func(s string) bool { return s == "" })
			at, done, offline, placed = all[try%len(all)], p.visit.Over && !p.ending, p.visit.Offline, p.token != ""
		})
		if done {
			return
		}
		if time.Since(attached) > patience || !placed && try > 0 {
			p.giveUp()
			return
		}
		if !offline && p.connect(at) {
			attached = time.Now()
		}
		time.Sleep(retryPause)
	}
}

// giveUp follows a call that is lost. A visitor who has not even been queued uses the form.
func (p *Page) giveUp() {
	p.locked(func() {
		if p.visit.Over, p.visit.Blind, p.ending = true, true, false; p.token == "" {
			go p.leaveMessage()
		}
	})
}

// connect serves one connection, and reports whether that has had the call.
func (p *Page) connect(at string) (attached bool) {
	ctx, cancel := context.WithTimeout(context.Background(), probeEvery)
	conn, err := p.cfg.Machine.Dial(ctx, net.Dialer{}, "tcp", at)
	if cancel(); err != nil {
		return false
	}
	p.locked(func() {
		v := p.visit
		p.conn, p.seq = conn, 0
		p.send(protocol.Message{Type: protocol.WebCall, Group: "default", From: v.Name, Page: "https://www.example.org/", Audio: !v.Chat, Chat: true, Resume: p.token})
	})
	defer p.locked(p.disconnect)
	go p.speak(conn)
	for r, open := bufio.NewReader(conn), true; open; {
		_ = conn.SetReadDeadline(time.Now().Add(echoTimeout)) // else the read fails
		raw, err := protocol.ReadFrame(r)
		if err != nil {
			break
		}
		m, _ := protocol.Parse(raw) // a malformed one has no type
		p.cfg.Trace(false, m)
		p.locked(func() {
			if open = p.receive(m); m.Token != "" {
				attached, p.proxy, p.token, p.backup = true, at, m.Token, strings.TrimPrefix(m.Backup, "tcp://")
			}
		})
	}
	return attached
}

// speak sends the visitor's tone and the KeepAlives while a connection is the page's.
func (p *Page) speak(conn net.Conn) {
	tone := g711.PCMU.Encode(nil, chain.Tone(p.cfg.Visit.Visitor, 5*frameSize))
	for n, current := 0, true; current; n++ {
		time.Sleep(frameTime)
		p.locked(func() {
			if current = p.conn == conn; current && n%int(probeEvery/frameTime) == 0 {
				p.send(protocol.Message{Type: protocol.KeepAlive})
			}
			if v := p.visit; current && v.Connected && !v.Chat && !v.Over {
				p.send(protocol.Message{Type: protocol.Media, Frame: &protocol.Frame{Kind: "audio", TS: uint32(n * frameSize), Payload: tone[n%5*frameSize:][:frameSize]}})
			}
		})
	}
}

// receive reports whether the connection goes on.
func (p *Page) receive(m protocol.Message) bool {
	v := &p.visit
	switch {
	case m.Frame != nil:
		p.heard = g711.PCMU.Decode(p.heard, m.Frame.Payload)
	case m.Type == protocol.Text && !slices.Contains(p.lineIDs, m.ID):
		p.lineIDs, v.Shown = append(p.lineIDs, m.ID), append(v.Shown, m.Text)
	case p.ending && (m.Type == protocol.Wait || m.Type == protocol.OK):
		v.Blind = true
		p.send(protocol.Message{Type: protocol.EndCall, Code: 200})
	case m.Type == protocol.Wait:
		v.Connected, v.Answerer = false, chain.Nobody
	case m.Type == protocol.OK:
		v.Connected, v.Answerer = true, map[string]string{"": chain.Person, protocol.Mailbox: chain.Machine}[m.Answerer]
		v.InRoom = strings.HasSuffix(m.Agent, "="+chain.Room)
		v.Served = v.Served || v.Answerer == chain.Person
		p.send(protocol.Message{Type: protocol.ACK})
	case m.Type == protocol.Error && m.Code == 503:
		return false
	case m.Type == protocol.Reject && p.token == "" && m.Code == 503:
		return false
	case m.Type == protocol.Error && m.Code == 481:
		v.Over, v.Blind, p.ending = true, v.Blind || !p.ending, false
	case m.Type == protocol.EndCall, m.Type == protocol.Reject, m.Type == protocol.Busy:
		v.Over, v.Limited, p.ending = true, m.Code == 429, false
	}
	return !v.Over || p.ending
}

func (p *Page) leaveMessage() {
	name := p.cfg.Visit.Name
	body, _ := json.Marshal(map[string]string{"id": p.id, "call": p.id, "group": "default", "name": name, "text": "a message of " + name}) // of strings
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return p.cfg.Machine.Dial(ctx, net.Dialer{Timeout: probeEvery}, network, address)
		},
	}}
	for try := range messageTries {
		r, err := client.Post(fmt.Sprint("http://", p.cfg.Proxies[try%len(p.cfg.Proxies)], "/message"), "application/json", bytes.NewReader(body))
		if err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusNoContent {
			p.locked(func() { p.visit.Message = true })
			return
		}
		time.Sleep(time.Second)
	}
}
