//go:build integration || soak

package reconnect

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/miekg/dns"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/linphone"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/soak"
)

type event int

const (
	registered event = iota
	rings
	established
	ended
	asked // whether it is still in its call
	events
)

// phone is any of the programs, known by the lines that it prints.
type phone struct {
	name, user     string
	seen           [events]chan time.Time
	answer, hangUp func()
	dial           func(*phone)
	reconnect      func() // has a phone that does not do so by itself send a request; may be nil
}

// newPhone takes a pattern for each event.
func newPhone(t *testing.T, name, user string, prefix []string, patterns ...string) (*phone, process.Options) {
	p := &phone{name: name, user: user}
	var compiled []*regexp.Regexp
	for e, pattern := range patterns {
		p.seen[e], compiled = make(chan time.Time, 1000), append(compiled, regexp.MustCompile(pattern))
	}
	return p, process.Options{Name: name + " " + user, Dir: e2e.Dir(t), Prefix: prefix, Session: true, OnLine: func(line string) {
		for e, re := range compiled {
			if re.MatchString(line) {
				p.seen[e] <- time.Now()
			}
		}
	}}
}

func (p *phone) forget() {
	for _, seen := range p.seen {
		for len(seen) > 0 {
			<-seen
		}
	}
}

func (p *phone) await(t *testing.T, e event) time.Time {
	t.Helper()
	return p.awaitWithin(t, e, soak.HangTimeout)
}

func (p *phone) awaitWithin(t *testing.T, e event, timeout time.Duration) (at time.Time) {
	t.Helper()
	select {
	case at = <-p.seen[e]:
	case <-time.After(timeout):
		t.Fatalf("%s %s has not %s", p.name, p.user, [...]string{"registered", "rung", "begun its call", "ended its call", "been asked about its call"}[e])
	}
	return at
}

// microphone outlasts each call: baresip hangs up at its end.
var microphone = string(wav.Encode(make([]int16, 300*tone.Rate)))

// baresipConfig loads no STUN, TURN or ICE.
const baresipConfig = `module_path /usr/lib/baresip/modules
module g711.so
module aufile.so
module aubridge.so
module_tmp uuid.so
module_tmp account.so
module_app menu.so
module_app ctrl_tcp.so
ctrl_tcp_listen 127.0.0.1:4444
statmode_default off
audio_source aufile,microphone.wav
audio_player aubridge,speaker
audio_alert aubridge,bell
`

// baresip on UDP is the far end, at n3. On TCP it is behind the NAT, at n1.
func (s *site) baresip(t *testing.T, transport string) *phone {
	t.Helper()
	node := s.Nodes[0]
	if transport == "udp" {
		node = s.Nodes[2]
	}
	user, ns := s.newUser(t, node == s.Nodes[0])
	p, o := newPhone(t, "baresip on "+transport, user, ns.Prefix(), "^P-Associated-URI", "CALL_INCOMING", "CALL_ESTABLISHED", "CALL_CLOSED", "^INFO sip:")
	program := baresip.Start(t, o, process.Files{
		"config": baresipConfig, "microphone.wav": microphone,
		"accounts": fmt.Sprintf("<sip:%s@%v;transport=%s>;auth_pass=%s\n", user, node.Service, transport, e2e.Password),
	}, "-s")
	ns.Do(t, func() {
		program.Connect(t, soak.HangTimeout, "127.0.0.1:4444", func(e baresip.Event) { o.OnLine(e.Type) })
	})
	p.answer = func() { program.Send(t, "accept", "") }
	p.hangUp = func() { program.Send(t, "hangup", "") }
	p.dial = func(to *phone) { program.Send(t, "dial", to.user) }
	p.reconnect = func() { program.Send(t, "options", "sip:"+user+"@"+node.Service.String()+";transport="+transport) }
	p.await(t, registered)
	return p
}

func (s *site) linphone(t *testing.T, transport string, server netip.Addr) *phone {
	t.Helper()
	user, ns := s.newUser(t, true)
	name := "linphonec on " + transport
	if server.Is6() {
		name += " over IPv6"
		ns.Run(t, "ip addr add fd00:99::%d/64 dev eth0 nodad", s.hosts)
		ns.Run(t, "ip route add default via fd00:99::1")
	}
	serveDNS(t, ns, server)
	withDNS := append(ns.Prefix(), "unshare", "--mount", "sh", "-c", `mount --bind resolv.conf /etc/resolv.conf && exec "$@"`, "sh")
	p, o := newPhone(t, name, user, withDNS,
		`to \[LinphoneRegistrationOk\]`, "Receiving new incoming call", "Media streams established", `Call \d+ with .* (ended|error)`)
	o.Noise = regexp.MustCompile(`.*(mediastreamer|ortp|bctbx)-.*\n`)
	process.Files{"resolv.conf": "nameserver 127.0.0.1\n", "microphone.wav": microphone}.Write(t, o.Dir)
	program := linphone.Start(t, o, "[sip]\nroot_ca="+filepath.Join(s.Nodes[0].DataDir(), "pki/ca.pem")+"\n", "-d", "1")
	program.Send(t, "play microphone.wav")
	program.Send(t, fmt.Sprintf("register sip:%s@%s sip:%[2]s;transport=%s %s", user, domain, transport, e2e.Password))
	p.answer = func() { program.Send(t, "answer") }
	p.hangUp = func() { program.Send(t, "terminate") }
	p.dial = func(to *phone) { program.Send(t, "call", to.user) }
	p.await(t, registered)
	return p
}

// serveDNS gives a machine a resolver that knows the domain. linphonec asks at each reconnect.
func serveDNS(t *testing.T, ns netns.Namespace, addr netip.Addr) {
	record, err := dns.NewRR(fmt.Sprint(domain, map[bool]string{false: ". A ", true: ". AAAA "}[addr.Is6()], addr))
	must(t, err)
	var socket net.PacketConn
	ns.Do(t, func() { socket, err = net.ListenPacket("udp", "127.0.0.1:53") })
	must(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	go func() {
		_ = dns.ActivateAndServe(nil, socket, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
			reply := new(dns.Msg).SetReply(query)
			if q := query.Question[0]; q.Name == record.Header().Name && q.Qtype == record.Header().Rrtype {
				reply.Answer = []dns.RR{record}
			}
			_ = w.WriteMsg(reply)
		}))
	}()
}

// pair is a phone under test, and its far end.
type pair struct{ near, far *phone }

func (s *site) pairs(t *testing.T, phones ...*phone) (pairs []pair) {
	t.Helper()
	for _, p := range phones {
		pairs = append(pairs, pair{p, s.baresip(t, "udp")})
	}
	s.awaitStandbys(t)
	return pairs
}

func dial(pairs []pair) {
	for _, p := range pairs {
		p.near.forget()
		p.far.forget()
		p.far.dial(p.near)
	}
}

func answer(t *testing.T, pairs []pair) {
	t.Helper()
	for _, p := range pairs {
		p.near.await(t, rings)
		p.near.answer()
	}
	for _, p := range pairs {
		p.near.await(t, established)
		p.far.await(t, established)
	}
}

func hangUpFar(t *testing.T, pairs []pair) {
	t.Helper()
	for _, p := range pairs {
		p.far.hangUp()
	}
	for _, p := range pairs {
		p.near.await(t, ended)
	}
}
