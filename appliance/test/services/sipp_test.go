//go:build integration || soak

package services

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/template"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/sipp"
	"bellwether/packaging/eventually"
)

// sippServer is an application server that plays a scenario of testdata.
type sippServer struct {
	*sipp.Run
	addr netip.AddrPort
}

func (c cluster) sipp(t *testing.T, port int, scenario string, data any, args ...string) sippServer {
	t.Helper()
	o, addr := process.Options{Name: fmt.Sprint(scenario, " ", data), Dir: t.TempDir()}, netip.AddrPortFrom(c.host(peerHost), uint16(port))
	var text strings.Builder
	must(t, template.Must(template.ParseFiles("testdata/"+scenario)).Execute(&text, data))
	ip := addr.Addr().String()
	r := sipp.Start(t, o, process.Files{scenario: text.String()}, append(args, "-sf", scenario, "-i", ip, "-mi", ip, "-ci", ip, "-bind_local", "-p", fmt.Sprint(port),
		"-mp", fmt.Sprint(port*4), "-nd", "-trace_logs", "-log_file", "log", "-trace_msg", "-message_file", "messages")...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("messages of %v:\n%s", data, r.File("messages"))
		}
	})
	r.AwaitSocket(t, hangTimeout, addr, "udp", "tcp")
	return sippServer{r, addr}
}

// logged waits for the n-th line of the scenario's log.
func (s sippServer) logged(t *testing.T, n int) (line string) {
	t.Helper()
	eventually.NoError(t, hangTimeout, func() error {
		text := s.File("log")
		lines := strings.Split(text, "\n")
		if len(lines) <= n {
			return fmt.Errorf("the server at %s has logged only %q", s.addr, text)
		}
		line = lines[n-1]
		return nil
	})
	return line
}

// proceed lets the scenario go on with its call.
func (s sippServer) proceed(t *testing.T) {
	conn, err := net.Dial("udp", s.addr.String())
	must(t, err)
	_, err = fmt.Fprintf(conn, "INFO sip:server SIP/2.0\r\nTo: <sip:server>\r\nFrom: <sip:test>;tag=1\r\nCall-ID: %s\r\nCSeq: 1 INFO\r\nContent-Length: 0\r\n\r\n", s.logged(t, 1))
	must(t, errors.Join(err, conn.Close()))
}

func TestSippAsEachKindOfServer(t *testing.T) {
	t.Parallel()
	c := start(t)
	registrar := c.sipp(t, 5070, "registrar.xml", nil)
	c.run(t, "ifc", "add", "--user", "bob", "--method", "REGISTER", "--server", "sip:"+registrar.addr.String())
	rung := make(chan string, 32)
	alice := c.register(t, "alice", phone.Config{Proxy: c.Nodes[0].P(), Ordinary: true})
	bob := c.register(t, "bob", phone.Config{Proxy: c.Nodes[1].P(), Ordinary: true, OnCall: func(r phone.Result) { rung <- r.Peer }})
	if got := registrar.logged(t, 1); got != "To: <sip:bob@ims.test> Expires: 600" {
		t.Errorf("third-party REGISTER: %s", got)
	}
	statuses := map[string]int{"proxy": 200, "b2bua": 200, "redirect": 302, "endpoint": 200, "tcp": 200, "silent": 200, "failing": 200}
	port := 5100
	for _, round := range []struct {
		name, user, sessionCase, method string
		failover                        bool
	}{
		{"of the caller", "alice", "orig", "one", false},
		{"of the callee, with a failover", "bob", "term", "one", true},
		{"of the caller, with a failover, by method two", "alice", "orig", "two", true},
	} {
		t.Run(round.name, func(t *testing.T) {
			_, err := c.Nodes[0].Admin.Set(hangContext(t), "routing.s-cscf", round.method)
			must(t, err)
			servers := map[string]sippServer{}
			for kind := range statuses {
				transport := "udp"
				if port++; kind == "tcp" {
					transport = kind
				}
				s := c.sipp(t, port, "server.xml", map[string]string{"Kind": kind, "Case": round.sessionCase}, "-m", "1", "-t", transport[:1]+"1")
				c.run(t, "ifc", "add", "--user", round.user, "--uri", fmt.Sprint("as=", port), "--server", "sip:"+s.addr.String()+";transport="+transport)
				servers[kind] = s
			}
			failOver := c.prepareFailover(t, round.user)
			var calls sync.WaitGroup
			defer calls.Wait()
			proceeded := make(chan struct{})
			for kind, s := range servers {
				calls.Go(func() {
					hangUp := func(talk *phone.Talk) {
						<-proceeded
						talk.HangUp()
					}
					r, err := alice.Call(hangContext(t), fmt.Sprint("sip:bob@ims.test;as=", s.addr.Port()), phone.CallOptions{OnTalk: hangUp})
					if err != nil || r.Status != statuses[kind] {
						t.Errorf("%s: status %d, want %d; %v", kind, r.Status, statuses[kind], err)
					}
				})
			}
			for _, s := range servers {
				s.logged(t, 1)
			}
			if round.failover {
				failOver()
			}
			for _, s := range servers {
				s.proceed(t)
			}
			close(proceeded)
			calls.Wait()
			for _, s := range servers {
				s.Succeeds(t)
			}
			want := []string{"sip:alice@ims.test", "sip:alice@ims.test", "sip:b2bua@ims.test", "sip:proxy@ims.test"}
			var got []string
			eventually.NoError(t, hangTimeout, func() error {
				for len(rung) > 0 {
					got = append(got, <-rung)
				}
				if slices.Sort(got); !slices.Equal(got, want) {
					return fmt.Errorf("the callee had calls of %q, want %q", got, want)
				}
				return nil
			})
			proxy := servers["proxy"]
			if ladder := c.run(t, "call", "trace", proxy.logged(t, 1), "--json"); !strings.Contains(ladder, proxy.addr.String()+`"`) {
				t.Errorf("the ladder lacks the server:\n%s", ladder)
			}
		})
	}
	must(t, bob.Unregister(hangContext(t)))
	if got := registrar.logged(t, 2); got != "To: <sip:bob@ims.test> Expires: 0" {
		t.Errorf("third-party de-registration: %s", got)
	}
}
