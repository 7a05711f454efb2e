//go:build soak

package load

import (
	"encoding/hex"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	domain, password                 = "ims.mnc001.mcc001.3gppnetwork.org", "load-password"
	withPassword, withSIM, withIPsec = "password", "sim", "ipsec"
	hosts                            = 16
)

var (
	simKey   = aka.Key{1, 2, 3}
	handsets = flag.Int("handsets", 50_000, "of BenchmarkHandsets")
	profiles = flag.String("profiles", "", "a folder that keeps the heap profiles")
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// site is one node with registered phones.
type site struct {
	*localcluster.Node
	ns     netns.Namespace
	phones [hosts][]*phone
}

func newSite(b *testing.B, access string, count int) *site {
	lan := netns.NewLAN(b, [3]byte{192, 0, 2})
	s := &site{ns: lan.NewHost(b, 1)}
	s.Node = e2e.Start(b, localcluster.Spec{
		Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090, Flood: []string{"strangers: 100000"},
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: lan.Addr(1), Workers: []string{"p1", "i1", "s1"}, Within: s.ns.Prefix()}},
	}).Nodes[0]
	if access == withIPsec {
		check(exec.Command(e2e.Binary(b), "-c", s.ConfigFile(), "settings", "set", "ipsec.mode", "on").Output())
		s.awaitMetric(b, "bellwether_ipsec_up 1")
	}
	var subscribers []api.SubscriberUpdate
	for i := range hosts {
		h, ns := &host{addr: lan.Addr(100 + i), pcscf: lan.Addr(1)}, lan.NewHost(b, 100+i)
		ns.Run(b, "nft add table ip t { chain c { type filter hook output priority 0 ; ip protocol icmp drop ; } ; }") // no UDP port is open
		ns.Do(b, func() { h.udp, h.esp = check(net.ListenIP("ip4:17", nil)), check(net.ListenIP("ip4:50", nil)) })
		b.Cleanup(func() { _, _ = h.udp.Close(), h.esp.Close() })
		for j := range count / hosts {
			p := &phone{host: h, access: access, user: fmt.Sprintf("00101%02d%08d", i, j), port: uint16(10000 + 2*j)}
			n := api.NewSubscriber{IMPI: p.user + "@" + domain, Realm: domain, Identities: []api.Identity{{URI: p.uri()}}}
			if key := hex.EncodeToString(simKey[:]); access == withPassword {
				n.HA1 = api.Credentials{MD5: digest.HA1(digest.MD5, n.IMPI, domain, password)}
			} else {
				n.AKA = &api.AKA{K: key, OPc: key, AMF: "8000"}
			}
			s.phones[i], subscribers = append(s.phones[i], p), append(subscribers, api.SubscriberUpdate{NewSubscriber: n})
		}
	}
	check(s.Admin.MergeSubscribers(b.Context(), subscribers, false, nil))
	s.eachPhone((*phone).register)
	return s
}

func (s *site) eachHost(play func([]*phone)) {
	var wg sync.WaitGroup
	for _, phones := range s.phones {
		wg.Go(func() { play(phones) })
	}
	wg.Wait()
}

func (s *site) eachPhone(play func(*phone)) {
	s.eachHost(func(phones []*phone) {
		for _, p := range phones {
			play(p)
		}
	})
}

func (s *site) awaitMetric(b *testing.B, line string) {
	eventually.True(b, 2*soak.HangTimeout, line, func() bool {
		var conn net.Conn
		s.ns.Do(b, func() { conn = check(net.Dial("tcp", "127.0.0.1:9090")) })
		defer func() { _ = conn.Close() }()
		check(io.WriteString(conn, "GET /metrics HTTP/1.0\r\n\r\n"))
		return strings.Contains(string(check(io.ReadAll(conn))), "\n"+line+"\n")
	})
}

// cpu returns the seconds that the node's processes have used.
func (s *site) cpu() (seconds float64) {
	for _, pid := range s.Processes("") {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // the codec process may have ended
		if fields := strings.Fields(string(stat)); len(fields) > 14 {
			seconds += float64(check(strconv.Atoi(fields[13]))+check(strconv.Atoi(fields[14]))) / 100
		}
	}
	return seconds
}

// heap returns the live bytes of both processes.
func (s *site) heap(b *testing.B, name string) (total float64) {
	dir := *profiles
	if dir == "" {
		dir = b.TempDir()
	}
	for _, process := range []string{api.FrontProcess, api.WorkerProcess} {
		file := filepath.Join(dir, name+"-"+process)
		check(0, os.WriteFile(file, check(s.Admin.Profile(b.Context(), api.ProfileQuery{Process: process, Kind: "heap", For: time.Second})).Data, 0o600))
		top := check(exec.Command("go", "tool", "pprof", "-top", "-unit=B", file).Output())
		total += check(strconv.ParseFloat(string(regexp.MustCompile(`of (\d+)B total`).FindSubmatch(top)[1]), 64))
	}
	return total
}

// BenchmarkCalls alternates between three nodes, and reports the median CPU of a call at each.
func BenchmarkCalls(b *testing.B) {
	const rounds, calls = 5, 100
	sites, took := map[string]*site{}, map[string][]float64{}
	for _, access := range []string{withPassword, withSIM, withIPsec} {
		sites[access] = newSite(b, access, 2*hosts)
	}
	for range rounds {
		for access, s := range sites {
			before := s.cpu()
			s.eachHost(func(phones []*phone) {
				for range calls {
					phones[0].call(phones[1])
				}
			})
			took[access] = append(took[access], (s.cpu()-before)*1e6/hosts/calls)
		}
	}
	for access, all := range took {
		slices.Sort(all)
		b.ReportMetric(all[rounds/2], "µs/"+access+"-call")
	}
}

// BenchmarkHandsets reports the heap that IPsec adds for a registered handset.
func BenchmarkHandsets(b *testing.B) {
	plain, protected := newSite(b, withSIM, *handsets), newSite(b, withIPsec, *handsets)
	protected.awaitMetric(b, fmt.Sprint("bellwether_ipsec_sets ", *handsets/hosts*hosts))
	<-time.After(40 * time.Second) // until the transactions have ended
	b.ReportMetric((protected.heap(b, withIPsec)-plain.heap(b, withSIM))/float64(*handsets), "B/handset")
	protected.eachPhone(func(p *phone) { p.sendRegister("0", 200) })
	protected.awaitMetric(b, "bellwether_ipsec_sets 0")
}
