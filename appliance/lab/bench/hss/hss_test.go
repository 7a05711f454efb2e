package hss

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// peer asks a server over a connection of its own.
type peer struct {
	*testing.T
	net.Conn
}

// ask sends a question about a user and returns the answer.
func (p peer) ask(command uint32, impu string, more func(*avps)) *message {
	p.Helper()
	var a avps
	a.text(avpSession, "session 1")
	a.text(avpPublicIdentity, impu)
	if more != nil {
		more(&a)
	}
	q := message{flags: flagRequest | flagProxiable, command: command, ids: [12]byte{11: 7}}
	b := q.answer(a)
	b[4] |= flagRequest
	if _, err := p.Write(b); err != nil {
		p.Fatal(err)
	}
	m, err := read(p)
	if err != nil {
		p.Fatal(err)
	}
	if m.flags != flagProxiable || m.command != command || m.ids != q.ids || string(m.find(avpSession)) != "session 1" {
		p.Errorf("%+v does not answer command %d", m, command)
	}
	return m
}

// result is that of an answer, experimental or not.
func result(m *message) uint32 {
	if b := m.find(avpResult); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	inner := message{avps: m.find(avpExperimental)}
	return binary.BigEndian.Uint32(inner.find(avpExperimentalCode))
}

func TestAUserRegistersAndIsFound(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	h := &Server{Realm: "ims.test", SCSCF: "sip:s.ims.test"}
	go func() {
		defer close(ended)
		h.Serve(ctx, l)
	}()
	defer func() {
		cancel()
		<-ended
	}()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p := peer{t, c}
	if got := result(p.ask(commandCER, "", nil)); got != success || h.Peers() != 1 {
		t.Errorf("introduction: result %d, %d peers", got, h.Peers())
	}
	const user = "sip:u000042@ims.test"
	for _, tt := range []struct {
		does    string
		command uint32
		impu    string
		kind    uint32 // of a server assignment
		want    uint32
		server  string
	}{
		{"a stranger is unknown", commandUAR, "sip:alice@ims.test", 0, userUnknown, ""},
		{"so is a user of another realm", commandLIR, "sip:u000042@elsewhere.test", 0, userUnknown, ""},
		{"a user registers for the first time", commandUAR, user, 0, firstRegistration, ""},
		{"and is challenged", commandMAR, user, 0, success, ""},
		{"who is challenged is not registered yet", commandLIR, user, 0, notRegistered, ""},
		{"but has an S-CSCF", commandUAR, user, 0, subsequentRegistration, "sip:s.ims.test"},
		{"the registration is stored", commandSAR, user, 1, success, ""},
		{"who is registered is found", commandLIR, user, 0, success, "sip:s.ims.test"},
		{"the registration ends", commandSAR, user, 5, success, ""},
		{"and nothing of it is left", commandUAR, user, 0, firstRegistration, ""},
	} {
		m := p.ask(tt.command, tt.impu, func(a *avps) { a.number(avpAssignment, tt.kind) })
		if got, server := result(m), string(m.find(avpServerName)); got != tt.want || server != tt.server {
			t.Errorf("%s: result %d, server %q, want %d, %q", tt.does, got, server, tt.want, tt.server)
		}
		if tt.command == commandMAR {
			item := message{avps: m.find(avpAuthItem)}
			if got := string(item.find(avpAuthorization)); got != "pw000042" {
				t.Errorf("the password is %q", got)
			}
		}
	}
	if _, err := c.Write([]byte("INVITE sip:this.is.not.diameter SIP/2.0\r\n")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("who talks nonsense is not disconnected: %v", err)
	}
}
