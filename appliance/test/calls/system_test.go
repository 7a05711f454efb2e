//go:build integration || soak

package calls

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	domain        = "ims.test"
	shortGreeting = "short.wav"
	longGreeting  = "long.wav"
)

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

func aor(user string) string { return "sip:" + user + "@" + domain }

// system is a cluster or a ring.
type system struct {
	host      func(int) netip.Addr
	proxy     netip.AddrPort
	flags     []string // with which a command reaches it
	files     string   // directory of the greetings
	subscribe func(user string) error

	otherProxy netip.AddrPort // on a ring, of its second PN

	users, hosts atomic.Int32
}

func newSystem(t *testing.T) *system {
	s := &system{host: loopback.Network(), files: t.TempDir()}
	s.proxy = netip.AddrPortFrom(s.host(1), 5060)
	s.otherProxy = s.proxy
	for name, samples := range map[string]int{shortGreeting: g711.Rate / 10, longGreeting: 60 * g711.Rate} {
		pcm := make([]int16, samples)
		tone.NewGenerator(farHz, 8000).Fill(pcm)
		must(t, os.WriteFile(filepath.Join(s.files, name), wav.Encode(pcm), 0o600))
	}
	return s
}

func startCluster(t *testing.T) *system {
	s := newSystem(t)
	webcall := fmt.Sprintf("webcall: {server: %s, domain: %s, user: web, password: %s, register: true, visitor_calls: 100, visitor_rate: 100}", s.host(1), domain, e2e.Password)
	n := e2e.Start(t, localcluster.Spec{
		Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9400,
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: s.host(1), Workers: []string{"w1", "p1", "i1", "s1", "v1"}, Setup: []string{webcall}}},
	}).Node("n1")
	s.flags = []string{"--socket", n.AdminSocket()}
	s.subscribe = func(user string) error {
		subscriber := api.NewSubscriber{IMPI: user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: aor(user)}}}
		provisioning.Algorithms{}.SetPassword(&subscriber, e2e.Password)
		return n.Admin.AddSubscriber(t.Context(), subscriber, false)
	}
	must(t, s.subscribe("web"))
	return s
}

func startRing(t *testing.T) *system {
	s := newSystem(t)
	var ring [2]localring.PN
	for i := range ring {
		p := &ring[i]
		p.Binary, p.Dir, p.Flags = e2e.Binary(t), e2e.Dir(t), []string{"--address", s.host(i + 1).String(), "--sip-port", "5060", "--ring-port", "27500"}
		t.Cleanup(func() {
			if err := p.Stop(); err != nil || t.Failed() {
				t.Errorf("PN %d has stopped with %v:\n%s", i+1, err, p.LogTail())
			}
		})
	}
	must(t, ring[0].Found(domain))
	must(t, ring[1].Join(t.Context(), &ring[0]))
	s.flags, s.otherProxy = []string{"--socket", filepath.Join(ring[0].Dir, "admin.sock")}, netip.AddrPortFrom(s.host(2), 5060)
	s.subscribe = func(user string) error {
		_, err := ring[0].SetPassword(t.Context(), user, e2e.Password)
		return err
	}
	return s
}

// run repeats a command until it succeeds, since a worker may still be starting.
func (s *system) run(t *testing.T, command string) (out []byte) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() (err error) {
		out, err = exec.Command(e2e.Binary(t), append(strings.Fields(command), s.flags...)...).Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return fmt.Errorf("bellwether %s: %s%s", command, out, exit.Stderr)
		}
		return err
	})
	return out
}

func (s *system) read(t *testing.T, command string, result any) {
	t.Helper()
	must(t, json.Unmarshal(s.run(t, command+" --json"), result))
}

func (s *system) newHost() netip.Addr { return s.host(10 + int(s.hosts.Add(1))) }

func (s *system) addUser(t *testing.T) string {
	user := fmt.Sprint(2000 + s.users.Add(1))
	eventually.NoError(t, soak.HangTimeout, func() error { return s.subscribe(user) })
	return user
}

// register returns the phone of a new user.
func (s *system) register(t *testing.T, h habits) *phone { return s.registerAt(t, h, s.proxy) }

func (s *system) registerAt(t *testing.T, h habits, proxy netip.AddrPort) *phone {
	p := newPhone(t, s, s.addUser(t), h)
	p.proxy = proxy
	waitUntil(t, "the phone is registered", func() bool {
		d := p.newDialog(p.user)
		d.target = "sip:" + domain
		return p.request(d, "REGISTER", body{}, "Expires: 600").Status() == 200
	})
	return p
}

func (s *system) addMailbox(t *testing.T, user, greeting string) {
	s.run(t, "voicemail set "+user+" --greeting "+filepath.Join(s.files, greeting))
}

// hasMessage waits for the one message of a mailbox, and checks its tone.
func (s *system) hasMessage(t *testing.T, user string, hz float64) {
	t.Helper()
	var box api.Mailbox
	waitUntil(t, "the mailbox has one message", func() bool {
		s.read(t, "voicemail show "+user, &box)
		return len(box.Messages) == 1
	})
	path := filepath.Join(s.files, user+".wav")
	s.run(t, "voicemail get "+user+" "+box.Messages[0].ID+" -o "+path)
	file, err := os.ReadFile(path)
	must(t, err)
	pcm, err := wav.Decode(file, 2*time.Minute)
	if must(t, err); !hasTone(pcm, hz) {
		t.Errorf("the %d samples of the message lack the tone of %v Hz", len(pcm), hz)
	}
}
