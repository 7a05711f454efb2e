//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestARingAndItsClusterCallEachOtherAndShareTrunks(t *testing.T) {
	t.Parallel()
	c := start(t, workersOf{"n1": {"p1", "i1", "s1", "r1", "v1"}}, nil)
	n1, users, host := c.Node("n1"), subscribe(t, c, "both", 4), freshNet()
	var token string
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		r := bellwether(t, "", "pn", "token", "--dir", filepath.Join(n1.DataDir(), "pn"))
		if token = strings.TrimSpace(r.out); r.code != 0 {
			return r.err
		}
		return ""
	})
	b := &branch{t: t, dir: filepath.Join(e2e.Dir(t), "branch"), sip: netip.AddrPortFrom(host(1), 5060)}
	b.run("join", token, "--address", host(1).String())
	for _, user := range users {
		b.awaitSubscriber(user, true)
	}
	atCluster := func(command string) string {
		return does(t, "", append(strings.Fields(command), "--socket", n1.AdminSocket())...)
	}
	atBranch := func(command string) string {
		return does(t, "", append(strings.Fields(command), "--socket", filepath.Join(b.dir, "admin.sock"))...)
	}
	does(t, password, "subscriber", "add", "guest", "--password-stdin", "--dir", b.dir)
	atCluster("voicemail set " + users[2])
	talks := make(chan *phone.Talk, 16)
	inRing := func(user string, i int) *phone.Phone {
		return newPhone(t, n1, user, func(cfg *phone.Config) { cfg.Proxy, cfg.LocalIP, cfg.Ordinary = b.sip, host(10+i), true })
	}
	office := newPhone(t, n1, users[0], func(cfg *phone.Config) { cfg.OnTalk = func(talk *phone.Talk) { talks <- talk } })
	desk, withMailbox, guest := inRing(users[1], 1), inRing(users[2], 2), inRing("guest", 3)
	register(t, office, desk, withMailbox, guest)
	ends := func(from *phone.Phone, user string, status int) {
		t.Helper()
		if r, _ := from.Call(within(t, 20*time.Second), "sip:"+user+"@"+domain, phone.CallOptions{}); r.Status != status {
			t.Errorf("the call to %s ends with %+v, want %d", user, r, status)
		}
	}
	explains := func(number, want string) {
		t.Helper()
		eventually.Empty(t, soak.Timeout(upWithin), func() string {
			if got := atBranch("route explain " + number); !strings.Contains(got, want) {
				return fmt.Sprintf("%s is explained as %q", number, got)
			}
			return ""
		})
	}

	eventually.Empty(t, soak.Timeout(upWithin), func() string { // until the branch knows the gateway
		if status, err := desk.Message(within(t, upWithin), "sip:"+users[0]+"@"+domain, "hello"); status != 200 {
			return fmt.Sprint("a MESSAGE gets ", status, err)
		}
		return ""
	})
	talk(t, desk, users[0])
	talk(t, guest, users[0])
	for _, user := range []string{users[1], users[2], "guest"} {
		talk(t, office, user)
	}
	recorded(t, c, 5)
	ends(office, users[3], 480)
	ends(desk, users[3], 480)
	ends(office, "nobody", 604)
	ends(desk, "nobody", 404)

	<-talks
	<-talks
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = desk.Call(within(t, upWithin), "sip:"+users[0]+"@"+domain, phone.CallOptions{Hold: time.Hour}) // it is ended below
	}()
	answered := <-talks
	if err := answered.Hold(within(t, upWithin)); err != nil {
		t.Errorf("the cluster's phone holds: %v", err)
	}
	atBranch("call hangup --user " + users[1])
	select {
	case <-answered.FarEnded():
	case <-time.After(soak.Timeout(upWithin)):
		t.Error("the cluster's phone gets no BYE")
	}
	<-ended

	provider := newPhone(t, n1, "provider", func(cfg *phone.Config) { cfg.LocalIP = host(20) })
	atCluster("settings set dial.country DE")
	atCluster("trunk add acme --number +4930555000 --transport udp --probe 0 --server " + provider.Addr().String())
	atCluster("route add any --trunk acme")
	ends(desk, "0891234567", 404)
	ends(desk, "112", 380)

	// The cluster's services apply to the ring's calls.
	atCluster("group set 60 --members " + users[3] + "," + users[1])
	atCluster("group set 61 --members " + users[3] + "," + users[0])
	atCluster("group set 62 --members " + users[3] + " --overflow mailbox:" + users[2])
	atCluster("room set 70")
	atCluster("user services " + users[3] + " --forward-busy " + users[1] + " --dnd on")
	atCluster("user services " + users[2] + " --forward 0891234567")
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		got := atBranch("group list") + atBranch("room list") + atBranch("user services")
		for _, want := range []string{"\n60 ", "\n61 ", "\n62 ", "\n70 ", "disturb", "891234567"} {
			if !strings.Contains(got, want) {
				return "the branch has " + got
			}
		}
		return ""
	})
	for _, number := range []string{"60", "61", users[3], users[2]} { // the last by the cluster's trunk
		talk(t, guest, number)
	}
	if r, err := guest.Call(within(t, upWithin), "sip:62@"+domain, phone.CallOptions{}); err != nil || r.Status != 200 {
		t.Errorf("the overflow to the cluster's mailbox: %+v, %v", r, err)
	}
	var calls sync.WaitGroup
	entered := make(chan *phone.Talk, 1)
	calls.Go(func() {
		defer close(entered)
		_, _ = office.Call(within(t, upWithin), "sip:70@"+domain, phone.CallOptions{OnTalk: func(k *phone.Talk) { entered <- k }}) // the guest would hear nobody
	})
	member := <-entered
	eventually.Empty(t, soak.Timeout(upWithin), func() string { // until the member has heard the prompt
		if r, err := guest.Call(within(t, upWithin), "sip:70@"+domain, phone.CallOptions{Hold: time.Second}); err != nil || r.ToneHz != 700 {
			return fmt.Sprintf("the ring's caller does not hear the cluster's in its room: %+v, %v", r, err)
		}
		return ""
	})
	member.HangUp()
	calls.Wait()

	atCluster("settings set pn.outside_calls on")
	explains("0891234567", "goes to the cluster")
	talk(t, desk, "0891234567")
	talk(t, desk, "guest")
	ends(desk, "00442079460000", 403)
	ends(desk, "112", 380)
	atCluster("settings set pn.outside_calls off")
	atCluster("settings set pn.emergency_calls on")
	explains("110", "the dial plan of the cluster")

	// The cluster's trunk calls back a user of the ring alone, and one of both.
	atBranch("user services guest --dnd on")
	atCluster("user services " + users[1] + " --dnd on")
	for _, caller := range []*phone.Phone{guest, desk} {
		ends(provider, "+4930555000", 404)
		talk(t, caller, "110")
		ends(provider, "+4930555000", 200)
		eventually.Empty(t, soak.Timeout(upWithin), func() string {
			if got := atCluster("status"); !strings.Contains(got, "Callback     calls to +4930555000 ring sip:") {
				return "the status is " + got
			}
			return ""
		})
		atCluster("emergency end-callback 030555000")
	}
	talk(t, guest, "116111")
	if r, err := guest.Call(within(t, upWithin), "urn:service:sos.police", phone.CallOptions{}); err != nil || r.Status != 200 {
		t.Errorf("the call for the police: %+v, %v", r, err)
	}
	ends(desk, "0891234567", 404)
}
