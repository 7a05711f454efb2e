//go:build interop

package media

import (
	"net/netip"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	builtin "bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

// BenchmarkRoomBesideConfBridge gives the CPU of a whole node, and of Asterisk, with 50 members in
// G.711, of whom three send a tone. Each iteration lasts a second.
func BenchmarkRoomBesideConfBridge(b *testing.B) {
	s := new(site)
	s.nodes = e2e.Start(b, localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: loopback(1), Workers: []string{"p1", "i1", "s1"}}},
	}).Nodes
	for _, args := range [][]string{{"subscriber", "add", "21", "--password-stdin"}, {"subscriber", "add", "22", "--password-stdin"}, {"room", "set", "70"}} {
		must(b, s.command(b, args...))
	}
	s.set(b, "media.relay", "never")
	endpoint := "rewrite_contact=yes\nbind_rtp_to_media_address=yes\nmedia_address=" + loopback(2).String()
	pbx := asterisk.Start(b, netns.Namespace{}, "PBX", asterisk.Config{
		DialPlan: "exten=70,1,ConfBridge(70)",
		Files: process.Files{
			"pjsip.conf":      "[udp]\ntype=transport\nbind=" + loopback(2).String() + "\n" + asterisk.Account("21", endpoint) + asterisk.Account("22", endpoint),
			"confbridge.conf": "[default_user]\ntype=user\nquiet=yes\n[default_bridge]\ntype=bridge\n",
		},
	})
	pbx.Console(b, "module load app_confbridge.so")
	b.Run("Bellwether", func(b *testing.B) { confer(b, s.nodes[0].P(), append(s.nodes[0].Processes(""), s.nodes[0].PID())) })
	b.Run("ConfBridge", func(b *testing.B) { confer(b, netip.AddrPortFrom(loopback(2), 5060), []int{pbx.Cmd.Process.Pid}) })
}

func loopback(host byte) netip.Addr { return netip.AddrFrom4([4]byte{127, 88, 70, host}) }

func confer(b *testing.B, server netip.AddrPort, pids []int) {
	var calls sync.WaitGroup
	var talks []*builtin.Talk
	for _, members := range []struct {
		user  string
		n, hz int
	}{{"21", 3, 600}, {"22", 47, 0}} {
		p, err := builtin.New(builtin.Config{
			AOR: "sip:" + members.user + "@" + domain, Password: e2e.Password, Domain: domain, Proxy: server, LocalIP: loopback(3),
			Ordinary: true, ToneHz: members.hz, MaxCalls: members.n,
		})
		must(b, err)
		defer p.Close()
		must(b, p.Register(b.Context()))
		for range members.n {
			up := make(chan *builtin.Talk, 2)
			calls.Go(func() {
				if r, err := p.Call(b.Context(), "sip:70@"+domain, builtin.CallOptions{OnTalk: func(t *builtin.Talk) { up <- t }}); err != nil || r.ToneHz != 600 {
					b.Errorf("a member has not heard the speakers: %+v, %v", r, err)
				}
				up <- nil
			})
			if talks = append(talks, <-up); b.Failed() {
				b.FailNow()
			}
		}
	}
	cpu := func() (sum time.Duration) {
		for _, pid := range pids {
			used, err := localcluster.CPU(pid)
			must(b, err)
			sum += used
		}
		return sum
	}
	before := cpu()
	for b.Loop() {
		<-time.After(time.Second)
	}
	b.ReportMetric(float64(cpu()-before)/float64(b.Elapsed()), "cores")
	for _, t := range talks {
		t.HangUp()
	}
	calls.Wait()
}
