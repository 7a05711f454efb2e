//go:build integration || soak

package join

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/trust/joining"
	"bellwether/packaging/eventually"
)

// subnet gives the address of a host.
type subnet func(host int) netip.Addr

// node describes n1, n2, or their witness n3.
func (s subnet) node(i int) localcluster.NodeSpec {
	n := localcluster.NodeSpec{Name: fmt.Sprint("n", i), Address: s(i), Role: joining.Witness}
	if i < 3 {
		n.Role, n.Service, n.Workers = "", s(10+i), strings.Fields(fmt.Sprintf("p%d i%[1]d s%[1]d v%[1]d", i))
	}
	return n
}

// office is a pair with a witness, two users and a mailbox.
type office struct {
	*localcluster.Cluster
	t       *testing.T
	at, old subnet
}

// newOffice founds the cluster with some nodes, and adds the others.
func newOffice(t *testing.T, founders int) *office {
	o := &office{t: t, at: loopback.Network()}
	spec := localcluster.Spec{Domain: "ims.test", PortP: 5060, PortI: 5062, PortS: 5064, PortNode: 7400, PortHTTP: 9400}
	for i := range founders {
		spec.Nodes = append(spec.Nodes, o.at.node(i+1))
	}
	o.Cluster = e2e.Start(t, spec)
	o.joinOthers()
	_, err := o.Nodes[0].Admin.ImportSubscribers(t.Context(), crowd.Config{Domain: "ims.test", Password: e2e.Password, Users: []string{"alice", "bob"}}.Subscribers())
	must(t, err)
	whenLed(t, o.Nodes[0], "voicemail", "set", "alice")
	return o
}

func (o *office) joinOthers() {
	for i := 1; i <= 3; i++ {
		if spec := o.at.node(i); o.Node(spec.Name) == nil {
			eventually.NoError(o.t, time.Minute, func() error { _, err := o.Add(spec); return err })
		}
	}
	ready(o.t, o.Cluster)
}

// carry takes the stopped machines to another subnet.
func (o *office) carry() {
	o.old, o.at = o.at, loopback.Network()
	for _, n := range o.Nodes {
		n.NodeSpec = o.at.node(int(n.Name[1] - '0'))
	}
}

// call registers two phones at a node, and returns the SIP messages of a call between them.
func (o *office) call(n *localcluster.Node) (trace string) {
	var phones []*phone.Phone
	for i, user := range []string{"alice", "bob"} {
		p, err := phone.New(phone.Config{AOR: "sip:" + user + "@ims.test", Password: e2e.Password, Domain: "ims.test", Proxy: n.P(), LocalIP: o.at(100 + i), Mode: phone.Answer, Quiet: true})
		must(o.t, err)
		defer p.Close()
		phones = append(phones, p)
	}
	eventually.NoError(o.t, time.Minute, func() error {
		ctx, cancel := context.WithTimeout(o.t.Context(), 10*time.Second)
		defer cancel()
		if err := errors.Join(phones[0].Register(ctx), phones[1].Register(ctx)); err != nil {
			return err
		}
		r, err := phones[0].Call(ctx, "sip:bob@ims.test", phone.CallOptions{Hold: time.Millisecond})
		if err != nil || r.Status != 200 {
			return fmt.Errorf("the call got %d: %w", r.Status, err)
		}
		trace, err = run(o.t, n, "call", "trace", "--json", r.CallID)
		return err
	})
	return trace
}

// wantMoved makes a call at a node, and finds no old service address in use.
func (o *office) wantMoved(n *localcluster.Node) {
	o.t.Helper()
	trace := o.call(n)
	says(o.t, trace, "Record-Route")
	shown := trace + does(o.t, n, "cluster", "srv")
	for _, old := range []netip.Addr{o.old(11), o.old(12)} {
		if strings.Contains(shown, old.String()) {
			o.t.Errorf("the old address %s is named in:\n%s", old, shown)
		}
		free, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(old, 5060)))
		must(o.t, err)
		must(o.t, free.Close())
	}
}

func (o *office) renumber() {
	t, n1 := o.t, o.Nodes[0]
	o.call(n1)
	_, err := run(t, n1, "cluster", "renumber", "n1="+o.at(9).String(), "--yes")
	says(t, err, "stop it first")
	must(t, o.Stop())
	o.carry()
	for peer, want := range map[string]string{n1.Service.String(): "would be both", "192.0.2.2": "cannot be reached"} {
		_, err = run(t, n1, "cluster", "renumber", "n1="+o.at(1).String(), "n2="+peer, "--service-address", n1.Service.String(), "--yes")
		says(t, err, want)
	}
	for _, n := range o.Nodes {
		args := strings.Fields(fmt.Sprintf("cluster renumber --yes n1=%v n2=%v n3=%v", o.at(1), o.at(2), o.at(3)))
		if n.Service.IsValid() {
			args = append(args, "--service-address", n.Service.String())
		}
		says(t, does(t, n, args...), "must register again")
	}
	must(t, o.Start())
	ready(t, o.Cluster)
	o.wantMoved(o.Nodes[1])
	whenLed(t, n1, "voicemail", "show", "alice")
}

// restore loses all machines, and restores n1 on a bare one.
func (o *office) restore() {
	t, n1, dir := o.t, o.Nodes[0], e2e.Dir(o.t)
	file, key := filepath.Join(dir, "backup.tar"), filepath.Join(dir, "key")
	says(t, does(t, n1, "backup", "create", file), "1 mailbox,")
	n1.Kill()
	must(t, errors.Join(o.Forget("n2"), o.Forget("n3"), os.Rename(backup.KeyFile(n1.DataDir()), key), os.RemoveAll(n1.DataDir()), os.Remove(n1.ConfigFile())))
	o.carry()
	plan := does(t, n1, "backup", "restore", file, "--key", key, "--yes", "--cluster-address", n1.Address.String(), "--service-address", n1.Service.String())
	for _, want := range []string{o.old(12).String(), "Phones", "Trunks", "Certificates", "For n2, n3"} {
		says(t, plan, want)
	}
	must(t, n1.Start())
	eventuallySays(t, n1, `"enabled": true`, "voicemail", "show", "alice", "--json")
}

func eventuallySays(t *testing.T, n *localcluster.Node, want string, args ...string) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		out, err := run(t, n, args...)
		if !strings.Contains(out, want) {
			return errors.Join(fmt.Errorf("%v lacks %q:\n%s", args, want, out), err)
		}
		return nil
	})
}

func TestAGrownClusterMovesToOtherSubnets(t *testing.T) {
	t.Parallel()
	o := newOffice(t, 1)
	says(t, does(t, o.Nodes[0], "node", "list"), "witness")
	o.renumber()
	o.restore()
	o.joinOthers()
	o.wantMoved(o.Nodes[1])
}
