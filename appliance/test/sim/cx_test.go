//go:build !race || soak

package sim

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/cscf/cx"
	"bellwether/cscf/cx/gateway"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss/aka"
	"bellwether/packaging/soak"
)

var (
	simKey       = aka.Key{1}
	open5GSsHost = diameter.Identity{Host: "hss.localdomain", Realm: "localdomain"}
)

// A handset that is switched on as the node with the Cx connection loses its power registers
// within 3 s, if the HSS lists each node. Otherwise it does once the HSS has given up that node.
//
//test:long
func TestAHandsetRegistersAfterTheLossOfTheCxConnection(t *testing.T) {
	rounds := 2
	if soak.Enabled {
		rounds = 20
	}
	for _, tt := range []struct {
		name   string
		hosts  []string
		rounds int
		limit  time.Duration
	}{
		{"each node is listed", []string{domain, "n1." + domain, "n2." + domain, "n3." + domain}, rounds, 3 * time.Second},
		{"only the cluster is listed", []string{domain}, 1, 30 * time.Second},
	} {
		simulate(t, tt.name, setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
			var times []time.Duration
			for i := range tt.rounds {
				time.Sleep(5*time.Second + time.Duration(c.random.IntN(1000))*ms)
				dead := c.cxNode()
				impi := fmt.Sprintf("00101%010d@%s", i, domain)
				p, err := phone.New(phone.Config{
					Machine: machine.Machine{Virtual: c.phones.Start(impi)}, AOR: "sip:" + impi, SIM: aka.NewSIM(simKey, simKey), Domain: domain,
					LocalIP: address(100), Proxy: c.all[i%len(c.all)].proxy(), Quiet: true,
				})
				c.must(err)
				began := time.Now()
				dead.powerOff()
				c.await("the handset registers", func() error { return p.Register(c.t.Context()) })
				times = append(times, time.Since(began))
				p.Close()
				dead.boot()
				c.await("the cluster has recovered", c.healthy)
				c.giveBack()
			}
			slices.Sort(times)
			longest := times[len(times)-1]
			c.t.Logf("%d handsets have registered after %v in the median, and %v at most", len(times), times[len(times)/2], longest)
			if longest > tt.limit {
				c.t.Errorf("want at most %v", tt.limit)
			}
		}, withOpen5GS(tt.hosts))
	}
}

// cxNode returns the node that is connected to the HSS.
func (c *cluster) cxNode() (n *node) {
	c.await("the HSS is up", func() error {
		all, err := c.leader().admin.HSSPeers(c.t.Context())
		i := slices.IndexFunc(all.Peers, func(p api.HSSPeer) bool { return p.State == string(diameter.Up) })
		if i < 0 {
			return fmt.Errorf("the peers are %+v (error: %w)", all.Peers, err)
		}
		n = c.named(all.Peers[i].Node)
		return nil
	})
	return n
}

// withOpen5GS adds an HSS that has every SIM, and admits some Origin-Hosts. The nodes are not told its own.
func withOpen5GS(hosts []string) func(*cluster) { return withHSS(hosts, new(everySIM).answer) }

func withHSS(hosts []string, answer func(context.Context, string, *diameter.Message) *diameter.Message) func(*cluster) {
	return func(c *cluster) {
		host, at := c.net.AddHost(address(102)), address(102).String()+":3868"
		c.t.Cleanup(host.PowerOff)
		l, err := machine.Machine{Virtual: host.Start("hss")}.Listen(net.ListenConfig{}, "tcp", at)
		c.must(err)
		cfg := diameter.Config{Identity: open5GSsHost, Application: cx.Application, Watchdog: 8 * time.Second, Handle: answer}
		for _, host := range hosts {
			cfg.Peers = append(cfg.Peers, diameter.Peer{
				Host: host, Accept: []netip.Prefix{netip.PrefixFrom(address(0), 24)},
				Commands: []diameter.Command{diameter.UserAuthorization, diameter.MultimediaAuth, diameter.ServerAssignment, diameter.LocationInfo},
			})
		}
		c.running.Go(func() { diameter.NewNode(cfg).Serve(c.t.Context(), &oneForEachHost{Listener: l}) })
		c.diameter = config.Diameter{
			Host: domain, Realm: domain, ServerName: "sip:" + domain,
			Peers: []diameter.Peer{{Host: at, AnyHost: true, Role: gateway.RoleHSS, Connect: []string{at}}},
		}
	}
}

// everySIM is an HSS that has all IMSIs of a network.
type everySIM struct{ seq atomic.Uint64 }

func (h *everySIM) answer(_ context.Context, _ string, m *diameter.Message) *diameter.Message {
	switch impi := m.Text(diameter.UserName); {
	case !strings.HasPrefix(impi, "00101"):
		return cx.Answer(open5GSsHost, m, diameter.UserUnknown)
	case m.Command == diameter.UserAuthorization:
		return cx.Answer(open5GSsHost, m, diameter.FirstRegistration)
	case m.Command == diameter.MultimediaAuth:
		var random [16]byte
		_, _ = rand.Read(random[:])
		v := aka.New(simKey, simKey).Vector(random, aka.NewSQN(h.seq.Add(1), 0), [2]byte{})
		return cx.Answer(open5GSsHost, m, diameter.Success, cx.AuthData{IMPI: impi, Vectors: []aka.Vector{v}}.AVPs()...)
	default:
		return cx.Answer(open5GSsHost, m, diameter.Success, diameter.UserData.Text("<IMSSubscription><PrivateID>"+impi+
			"</PrivateID><ServiceProfile><PublicIdentity><Identity>sip:"+impi+"</Identity></PublicIdentity></ServiceProfile></IMSSubscription>"))
	}
}

// oneForEachHost refuses a CER with 5012 while a connection of its Origin-Host is open, as freeDiameter does.
type oneForEachHost struct {
	net.Listener
	open sync.Map // by Origin-Host
}

func (l *oneForEachHost) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		frame := make([]byte, 1024)
		n, _ := io.ReadAtLeast(conn, frame, 4)
		rest, _ := io.ReadFull(conn, frame[n:max(n, int(binary.BigEndian.Uint16(frame[2:])))])
		_ = conn.SetReadDeadline(time.Time{})
		if cer, err := diameter.Parse(frame[:n+rest]); err == nil {
			host := cer.Text(diameter.OriginHost)
			if _, taken := l.open.LoadOrStore(host, nil); !taken {
				return hostsConn{conn, io.MultiReader(bytes.NewReader(frame[:n+rest]), conn), sync.OnceFunc(func() { l.open.Delete(host) })}, nil
			}
			_, _ = conn.Write(open5GSsHost.Answer(cer, diameter.UnableToComply).Encode())
		}
		_ = conn.Close()
	}
}

// hostsConn is a connection whose CER is read again.
type hostsConn struct {
	net.Conn
	r      io.Reader
	closed func()
}

func (c hostsConn) Read(b []byte) (int, error) { return c.r.Read(b) }

func (c hostsConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
