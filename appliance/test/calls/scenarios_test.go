//go:build integration || soak

package calls

import (
	"os"
	"strings"
	"sync"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

var scenarios = []struct {
	name   string
	habits habits
	run    func(p *phone, far farEnd)
}{
	{"hold", habits{}, hold},
	{"transfer", habits{}, transfer},
	{"multipart", habits{multipart: true}, hold},
	{"100rel", habits{reliable: true}, hold},
	{"session timer", habits{timer: true}, refresh},
	{"SRTP", habits{srtp: true}, hold},
	{"NAT", habits{nat: true}, hold},
	{"MWI", habits{busy: true}, lamp},
	{"BLF", habits{}, busyLamp},
	{"presence", habits{}, presence},
	{"transfer with all extensions", habits{multipart: true, reliable: true, timer: true, srtp: true, nat: true}, transfer},
}

func TestEveryFarEndPassesEveryScenario(t *testing.T) {
	cluster, ring := startCluster(t), startRing(t)
	var wg sync.WaitGroup // the calls mostly wait, so they do not count against -parallel
	for name, end := range map[string]struct {
		*system
		prepare func(*phone) farEnd
	}{
		"media server":           {cluster, newMediaServer},
		"media server on a ring": {ring, newMediaServer},
		"phone":                  {cluster, newColleague},
		"phone on a ring":        {ring, newColleague},
		"trunk":                  {cluster, newTrunk},
		"trunk on a ring":        {ring, newTrunk},
		"web call":               {cluster, newWebCall},
	} {
		wg.Go(func() {
			for _, s := range scenarios {
				t.Run(name+"/"+s.name, func(t *testing.T) {
					p := end.register(t, s.habits)
					s.run(p, end.prepare(p))
				})
			}
		})
	}
	for name, s := range map[string]*system{"two trunks": cluster, "two trunks on a ring": ring} {
		wg.Go(func() {
			for kind, connect := range outsideTransfers {
				t.Run(name+"/transfer "+kind, func(t *testing.T) { transferOutside(s.register(t, habits{}), connect) })
			}
		})
	}
	for name, system := range map[string]*system{"relay": cluster, "relay on a ring": ring} {
		wg.Go(func() {
			for _, s := range relayScenarios {
				t.Run(name+"/"+s.name, func(t *testing.T) { s.run(system.register(t, s.habits)) })
			}
		})
	}
	wg.Wait()
}

// hold stops the far end's audio, and resumes once with an offer and once without.
func hold(p *phone, far farEnd) {
	d := far.connect()
	p.hears(farHz)
	for _, resume := range []string{"sendrecv", noOffer} {
		p.wants(p.negotiate(d, "INVITE", "sendonly"), 200, "a=recvonly")
		p.hearsNothing()
		p.wants(p.negotiate(d, "INVITE", resume), 200, "a=sendrecv")
		p.hears(farHz)
	}
	far.hearsUntilHangup(p, d)
}

func transfer(p *phone, far farEnd) { far.transfer(p.system.register(p.t, p.habits)) }

// refresh has the far end keep the session alive, and then the phone.
func refresh(p *phone, far farEnd) {
	d := far.connect()
	p.wants(p.negotiate(d, "UPDATE", noOffer, "Session-Expires: 30"), 422, "Min-SE: 90")
	p.wants(p.negotiate(d, "UPDATE", "sendrecv", "Session-Expires: 90;refresher=uas"), 200, "Session-Expires: 90;refresher=uas")
	p.hears(farHz)
	if soak.Enabled { // 45 s
		p.receives("UPDATE", "Session-Expires: 90;refresher=uac")
	}
	p.wants(p.negotiate(d, "INVITE", "sendrecv", "Session-Expires: 120;refresher=uac"), 200, "Session-Expires: 120;refresher=uac", "Require: timer")
	p.hears(farHz)
	far.hearsUntilHangup(p, d)
}

// lamp has the far end leave a message for a busy phone.
func lamp(p *phone, far farEnd) {
	p.system.addMailbox(p.t, p.user, shortGreeting)
	waitUntil(p.t, "the phone has subscribed to its mailbox", func() bool {
		return p.request(p.newDialog(p.user), "SUBSCRIBE", body{}, "Event: message-summary", "Expires: 600").Status() < 300
	})
	p.receives("NOTIFY", "Messages-Waiting: no")
	far.leaveMessage()
	p.receives("NOTIFY", "Messages-Waiting: yes", "Voice-Message: 1/0")
	p.system.hasMessage(p.t, p.user, farHz)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func containsAll(text []byte, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(string(text), part) {
			return false
		}
	}
	return true
}

// waitUntil polls a condition that asks the nodes.
func waitUntil(t *testing.T, what string, holds func() bool) {
	t.Helper()
	eventually.Empty(t, soak.HangTimeout, func() string {
		if holds() {
			return ""
		}
		return what
	})
}
