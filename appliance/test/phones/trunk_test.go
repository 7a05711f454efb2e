//go:build integration || soak

package phones

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

const (
	mobileNumber, mobileDialled = "+491711234567", "01711234567"
	accountNumber, staticNumber = "+493055501000", "+493055502000"
)

// operate runs commands at a node. Each gets the test's password as its input.
func operate(t *testing.T, n *localcluster.Node, commands ...string) {
	t.Helper()
	for _, words := range commands {
		cmd := exec.Command(e2e.Binary(t), append([]string{"-c", n.ConfigFile()}, strings.Fields(words)...)...)
		cmd.Stdin = strings.NewReader(e2e.Password + "\n")
		run(t, cmd)
	}
}

// speaker is a phone with its tone. Across a trunk, a phone knows its peer by a number.
type speaker struct {
	listener
	hz   float64
	peer string
}

func (s speaker) with(peer string) speaker {
	s.peer = peer
	return s
}

func (s speaker) calls(t *testing.T, callee speaker) {
	t.Helper()
	callee.forget(callee.peer)
	s.place(t, s.peer)
	callee.picksUp(t)
	s.await(t, established, s.peer)
	s.talksTo(t, callee)
}

func (s speaker) picksUp(t *testing.T) {
	t.Helper()
	s.await(t, incoming, s.peer)
	s.answer(t, s.peer)
	s.await(t, established, s.peer)
}

// talksTo waits until each of two phones hears the other's tone, from now on.
func (s speaker) talksTo(t *testing.T, other speaker) {
	t.Helper()
	for _, pair := range [][2]speaker{{s, other}, {other, s}} {
		before := len(pair[0].heard())
		eventually.NoError(t, timeout, func() error {
			if pcm := pair[0].heard(); toneAt(pcm[min(before, len(pcm)):], pair[1].hz) < 0 {
				return fmt.Errorf("%v does not hear %v in %d samples", pair[0].phone, pair[1].phone, len(pcm)-before)
			}
			return nil
		})
	}
}

func (s speaker) hangsUpOn(t *testing.T, other speaker) {
	t.Helper()
	s.hangUp(t, s.peer)
	other.await(t, ended, other.peer)
	s.await(t, ended, s.peer)
}

func (o *office) newSpeaker(t *testing.T, transport string, hz float64) speaker {
	a, ns := o.subscribe(t, transport, o.nats[o.users%2])
	return speaker{listener: startListener(t, ns, a, hz), hz: hz}
}

// trunkNode is the index of the node with the oldest P-CSCF.
func (o *office) trunkNode(t *testing.T) int {
	second, err := o.server().Admin.Worker(t.Context(), "p2")
	must(t, err)
	third, err := o.server().Admin.Worker(t.Context(), "p3")
	if must(t, err); third.Group < second.Group {
		return 2
	}
	return 1
}

func TestTrunks(t *testing.T) {
	e2e.Progress("%s", t.Name())
	o := newOffice(t, withProvidersDNS(t)...)
	n, border := o.server(), o.trunkNode(t)
	ca := startProvider(t, o.public, o.cluster.Nodes[border].Service)
	mobile := speaker{listener: startListener(t, o.public.NewHost(t, 51), account{mobileNumber, e2e.Password, providerAddr, "udp"}, callerHz), hz: callerHz}
	desk, colleague := o.newSpeaker(t, "udp", ownerHz), o.newSpeaker(t, "tcp", 1300)
	bothWays := func(t *testing.T, shown, number string) {
		desk.with(mobileDialled).calls(t, mobile.with(shown))
		mobile.with(shown).hangsUpOn(t, desk.with(mobileDialled))
		mobile.with(number).calls(t, desk.with(mobileNumber))
		desk.with(mobileNumber).hangsUpOn(t, mobile.with(number))
	}
	operate(t, n, "settings set dial.country DE", "worker add v2 --kind voicemail --yes --node n2", "worker add v3 --kind voicemail --yes --node n3")

	step(t, "a provider that knows the cluster by its address", func(t *testing.T) {
		operate(t, n, "trunk add static --server "+providerAddr+" --number "+staticNumber, "trunk test static",
			"route add any --trunk static", "route add "+staticNumber+" --user "+desk.user)
		bothWays(t, staticNumber, staticNumber)
		desk.with(mobileDialled).calls(t, mobile.with(staticNumber))
		operate(t, n, "trunk remove static --force")
		desk.await(t, ended, mobileDialled)
		mobile.await(t, ended, staticNumber)
		operate(t, n,
			"trunk add acme --server provider.test --user account --password-stdin --register --number "+accountNumber,
			"route add any --trunk acme", "route add "+accountNumber+" --user "+desk.user)
	})
	for _, flags := range []string{"--transport=udp", "--transport=tcp", "--transport= --ca=" + ca} {
		step(t, "a provider that wants registration, "+strings.Fields(flags)[0], func(t *testing.T) {
			operate(t, n, "trunk set acme "+flags, "trunk test acme")
			bothWays(t, "account", accountNumber)
		})
	}
	step(t, "an operator ends calls", func(t *testing.T) { o.endCalls(t, desk, colleague, mobile) })
	step(t, "the attendant and a phone transfer a caller", func(t *testing.T) {
		dir, caller := t.TempDir(), mobile.with(accountNumber)
		writeFile(t, dir, "greeting.wav", toneFile(greetingHz, g711.Rate))
		menu := writeFile(t, dir, "menu.yaml", "menus:\n  main:\n    prompt: greeting.wav\n    timeout: 30s\n    keys:\n      1: transfer "+desk.user+"\n")
		operate(t, n, "attendant set 100 "+menu, "route remove "+accountNumber, "route add "+accountNumber+" --user 100")
		desk.forget(mobileNumber)
		caller.place(t, accountNumber)
		caller.hears(t, greetingHz, 0)
		caller.press(t, accountNumber, "1")
		desk.with(mobileNumber).picksUp(t)
		caller.talksTo(t, desk)
		// Without a hold before, at which baresip 1.0 stops recording.
		desk.transfer(t, mobileNumber, "sip:"+colleague.user+"@"+colleague.server)
		colleague.with(mobileNumber).picksUp(t)
		desk.await(t, ended, mobileNumber)
		caller.talksTo(t, colleague)
		caller.hangsUpOn(t, colleague.with(mobileNumber))
	})
	step(t, "a number leads to a mailbox", func(t *testing.T) {
		greeting := writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, g711.Rate/2))
		operate(t, n, "voicemail set "+colleague.user+" --greeting "+greeting, "route remove "+accountNumber, "route add "+accountNumber+" --voicemail "+colleague.user)
		mobile.place(t, accountNumber)
		mobile.leaveMessage(t, accountNumber)
		if m := (mediaSystem{flags: []string{"-c", n.ConfigFile()}}).awaitMessages(t, colleague.user, 1); !strings.Contains(m.From, mobileNumber) {
			t.Errorf("the message is from %s", m.From)
		}
		operate(t, n, "route remove "+accountNumber, "route add "+accountNumber+" --user "+desk.user)
	})
	step(t, "a cluster behind a NAT and this one call each other", func(t *testing.T) { o.callBranch(t, desk) })
	step(t, "a call and the registration outlive the trunk's node", func(t *testing.T) {
		desk.with(mobileDialled).calls(t, mobile.with("account"))
		o.awaitStandbys(t)
		o.powerOff(t, border)
		desk.talksTo(t, mobile)
		desk.with(mobileDialled).hangsUpOn(t, mobile.with("account"))
		cli := mediaSystem{flags: []string{"-c", n.ConfigFile()}}
		eventually.NoError(t, timeout, func() error {
			var shown any
			if err := cli.command(t, &shown, "", "trunk", "show", "acme"); err != nil || !strings.Contains(fmt.Sprint(shown), "state:up") || !strings.Contains(fmt.Sprint(shown), ":5071") {
				return fmt.Errorf("the trunk is not up over TLS: %v %v", shown, err)
			}
			return nil
		})
		bothWays(t, "account", accountNumber)
		eventually.NoError(t, timeout, func() error {
			var page api.CallRecordPage
			if err := cli.command(t, &page, "", "cdr", "list"); !slices.ContainsFunc(page.Records, func(r api.CallRecord) bool { return r.TrunkOut == "acme" }) {
				return fmt.Errorf("no call record names the trunk: %+v %v", page, err)
			}
			return nil
		})
	})
}

// callBranch starts a cluster of one node behind a NAT, whose trunk registers as an extension of the office.
func (o *office) callBranch(t *testing.T, desk speaker) {
	nat := o.nats[1]
	extension, ns := o.subscribe(t, "udp", nat)
	branch := e2e.Start(t, localcluster.Spec{
		Domain: "branch.test", PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Nodes: []localcluster.NodeSpec{{Name: "b1", Address: nat.Private.Addr(20 + o.users), Workers: []string{"p1", "i1", "s1"}, Within: ns.Prefix()}},
	}).Nodes[0]
	operate(t, branch, "subscriber add 21 --password-stdin",
		"trunk add office --register --password-stdin --server "+extension.server+" --user "+extension.user, "trunk test office",
		"route add 10 --trunk office", "route add "+extension.user+" --user 21")
	remote := speaker{startListener(t, nat.NewHost(t, 99), account{"21", e2e.Password, branch.Address.String(), "udp"}, callerHz), callerHz, desk.user}
	desk = desk.with(extension.user)
	remote.calls(t, desk)
	desk.hangsUpOn(t, remote)
	desk.calls(t, remote)
	remote.hangsUpOn(t, desk)
}
