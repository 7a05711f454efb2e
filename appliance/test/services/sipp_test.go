//go:build integration || soak

package services

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
)

// sipp is an application server that plays a scenario of testdata.
type sipp struct {
	*exec.Cmd
	addr netip.AddrPort
}

func (c cluster) sipp(t *testing.T, port int, scenario string, data any, args ...string) sipp {
	t.Helper()
	dir, addr := t.TempDir(), netip.AddrPortFrom(c.host(peerHost), uint16(port))
	var text strings.Builder
	must(t, template.Must(template.ParseFiles("testdata/"+scenario)).Execute(&text, data))
	must(t, os.WriteFile(filepath.Join(dir, scenario), []byte(text.String()), 0o600))
	ip := addr.Addr().String()
	cmd := startProgram(t, dir, "sipp", append(args, "-sf", scenario, "-i", ip, "-mi", ip, "-ci", ip, "-bind_local", "-p", fmt.Sprint(port),
		"-mp", fmt.Sprint(port*4), "-nostdin", "-nd", "-trace_logs", "-log_file", "log", "-trace_msg", "-message_file", "messages")...)
	t.Cleanup(func() {
		if messages, _ := os.ReadFile(filepath.Join(dir, "messages")); t.Failed() {
			t.Logf("messages of %v:\n%s", data, messages)
		}
	})
	b := addr.Addr().As4()
	eventually.NoError(t, hangTimeout, func() error {
		udp, _ := os.ReadFile("/proc/net/udp")
		tcp, _ := os.ReadFile("/proc/net/tcp")
		if !strings.Contains(string(udp)+string(tcp), fmt.Sprintf(": %02X%02X%02X%02X:%04X", b[3], b[2], b[1], b[0], port)) {
			return errors.New("sipp does not listen")
		}
		return nil
	})
	return sipp{cmd, addr}
}

// logged waits for the n-th line of the scenario's log.
func (s sipp) logged(t *testing.T, n int) (line string) {
	t.Helper()
	eventually.NoError(t, hangTimeout, func() error {
		text, _ := os.ReadFile(filepath.Join(s.Dir, "log"))
		lines := strings.Split(string(text), "\n")
		if len(lines) <= n {
			return fmt.Errorf("the server at %s has logged only %q", s.addr, text)
		}
		line = lines[n-1]
		return nil
	})
	return line
}

// proceed lets the scenario go on with its call.
func (s sipp) proceed(t *testing.T) {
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
			servers := map[string]sipp{}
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
			for kind, s := range servers {
				defer time.AfterFunc(hangTimeout, func() { _ = s.Cancel() }).Stop()
				if err := s.Wait(); err != nil {
					t.Fatalf("the scenario %s: %v", kind, err)
				}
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
