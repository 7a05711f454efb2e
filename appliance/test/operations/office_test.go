//go:build integration || soak

package operations

import (
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	domain, providerDomain  = "office.test", "provider.test"
	mainNumber, outsideUser = "300", "301"

	greetingHz, promptHz, speechHz = 1800, 600, 800
)

// office is a cluster with its users. Alice speaks, Bob is silent, and Carol, who has the
// mailbox, watches her lamps. Another cluster is the provider of its trunk.
type office struct {
	*localcluster.Cluster
	t  *testing.T
	at func(host int) netip.Addr

	alice, bob, outside *phone.Phone
	carol               *watcher

	messages map[string][]byte // WAV files, by id
	calls    []string          // Call-IDs that must have a record
	diskFull bool              // records of new calls may wait for space
}

func spec(domain string, n localcluster.NodeSpec) localcluster.Spec {
	return localcluster.Spec{Domain: domain, Nodes: []localcluster.NodeSpec{n}, PortP: 5060, PortI: 5062, PortS: 5064, PortNode: 7400, PortHTTP: 9400}
}

func newOffice(t *testing.T) *office {
	o := &office{t: t, at: loopback.Network(), messages: map[string][]byte{}}
	o.Cluster = e2e.Create(t, spec(domain, o.machine("n1")))
	o.must(o.Start())
	return o
}

func (o *office) machine(name string) localcluster.NodeSpec {
	i := int(name[1] - '0')
	return localcluster.NodeSpec{Name: name, Address: o.at(i), Service: o.at(10 + i), Workers: strings.Fields(fmt.Sprintf("p%d i%[1]d s%[1]d", i))}
}

func (o *office) open() {
	ctx, n1, provider := o.t.Context(), o.Nodes[0], e2e.Start(o.t, spec(providerDomain, o.machine("n9"))).Nodes[0]
	o.await(func() error { return o.Ready(ctx) })
	_, err1 := provider.Admin.ImportSubscribers(ctx, crowd.Config{Domain: providerDomain, Password: e2e.Password, Users: []string{mainNumber, outsideUser}}.Subscribers())
	_, err2 := n1.Admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: e2e.Password, Users: []string{"alice", "bob", "carol"}}.Subscribers())
	_, err3 := n1.Admin.SetMailbox(ctx, "carol", api.MailboxChange{PIN: "7391", Greeting: wav.Encode(ivrtest.Tone(greetingHz, time.Second/2))})
	_, err4 := n1.Admin.SetAttendant(ctx, "100", api.AttendantChange{
		Menu:  []byte("menus: {main: {prompt: hello.wav, keys: {1: transfer bob}}}"),
		Files: map[string][]byte{"hello.wav": wav.Encode(ivrtest.Tone(promptHz, 5*time.Second))},
	})
	o.must(errors.Join(err1, err2, err3, err4))
	o.do(fmt.Sprintf("trunk add acme --server %s --proxy %v --user %s --register --password-stdin", providerDomain, provider.P(), mainNumber))
	o.do("route add 3 --trunk acme")
	o.do("route add any --from-trunk acme --user 100")
	o.outside = o.phone(outsideUser, providerDomain, provider, 0)
	o.takeWebMessages()
	o.connect(n1)
	o.record(func(*office) {})
}

func (o *office) phone(user, domain string, proxy *localcluster.Node, toneHz int) *phone.Phone {
	p, err := phone.New(phone.Config{
		AOR: "sip:" + user + "@" + domain, Password: e2e.Password, Domain: domain, Proxy: proxy.P(), LocalIP: o.at(100), ToneHz: toneHz, Expires: time.Hour,
	})
	o.must(err)
	o.t.Cleanup(p.Close)
	o.await(func() error { return p.Register(o.t.Context()) })
	return p
}

// connect plugs in new phones. They refresh nothing within a test, unless they are told to.
func (o *office) connect(proxy *localcluster.Node) {
	o.alice, o.bob = o.phone("alice", domain, proxy, speechHz), o.phone("bob", domain, proxy, 0)
	o.carol = newWatcher(o, proxy)
}

func (o *office) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *office) await(f func() error) {
	o.t.Helper()
	eventually.NoError(o.t, soak.HangTimeout, f)
}

func (o *office) running() []*localcluster.Node {
	return slices.DeleteFunc(slices.Clone(o.Nodes), func(n *localcluster.Node) bool { return !n.Running() })
}

// desk is the node at which the operator works: the last by name that runs.
func (o *office) desk() *localcluster.Node {
	return slices.MaxFunc(o.running(), func(a, b *localcluster.Node) int { return strings.Compare(a.Name, b.Name) })
}

func (o *office) run(n *localcluster.Node, line string) (string, error) {
	cmd := exec.CommandContext(o.t.Context(), e2e.Binary(o.t), append(strings.Fields(line), "-c", n.ConfigFile())...)
	cmd.Stdin = strings.NewReader(e2e.Password + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s on %s: %w: %s", line, n.Name, err, out)
	}
	return string(out), err
}

// doAt repeats a command while it is refused, as during an election.
func (o *office) doAt(n *localcluster.Node, line string) (out string) {
	o.t.Helper()
	o.await(func() (err error) {
		out, err = o.run(n, line)
		return err
	})
	o.t.Logf("%s$ bellwether %s\n%s", n.Name, line, out)
	return out
}

func (o *office) do(line string) string {
	o.t.Helper()
	return o.doAt(o.desk(), line)
}

// settle waits until all is on two nodes, and each group at its home worker.
func (o *office) settle() {
	o.t.Helper()
	ctx := o.t.Context()
	o.await(func() error {
		if err := o.Ready(ctx); err != nil || len(o.Nodes) == 1 {
			return err
		}
		workers, err := o.desk().Admin.Workers(ctx)
		if err = errors.Join(err, crowd.Whole(workers)); err != nil {
			return err
		}
		for _, n := range o.Nodes {
			if !slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Node == n.Name && w.Kind == "voicemail" }) {
				return fmt.Errorf("%s has no voicemail worker", n.Name)
			}
		}
		if i := slices.IndexFunc(workers, func(w api.Worker) bool { return w.Serving != w.ID }); i >= 0 {
			_, err = o.run(o.desk(), "node giveback --yes "+workers[i].Node)
			return errors.Join(fmt.Errorf("%s is failed over", workers[i].ID), err)
		}
		return errors.Join(o.audioCopied(), o.callRecordsCopied())
	})
}
