//go:build soak

package webcall

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// profiled returns the total of a profile of a node's worker process, without what fills up
// to a limit: the trace log, the IDs of the last call records, and the event router's queues.
func profiled(t *testing.T, n *localcluster.Node, kind, unit string) int {
	t.Helper()
	p, err := n.Admin.Profile(t.Context(), api.ProfileQuery{Process: "worker", Kind: kind, For: time.Second})
	must(t, err)
	file := filepath.Join(t.TempDir(), kind)
	must(t, os.WriteFile(file, p.Data, 0o600))
	out, err := exec.Command("go", "tool", "pprof", "-top", "-nodefraction=0", "-unit="+unit, "-ignore=cscf/report/trace|cscf/report/cdr|mailbox", file).CombinedOutput()
	match := regexp.MustCompile(`accounting for (\d+)`).FindSubmatch(out)
	if err != nil || match == nil {
		t.Fatalf("pprof: %v\n%s", err, out)
	}
	total, err := strconv.Atoi(string(match[1]))
	must(t, err)
	return total
}

// variedCall makes a call. Of ten, one has WebRTC, one is refused, and one loses its
// connection and resumes.
func variedCall(t *testing.T, proxy string, i int) {
	if i%10 == 0 {
		call, err := visitor.Visitor{URL: proxy, Local: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Group: "echo", Hz: 1000}.Dial(t.Context())
		must(t, err)
		eventually.Holds(t, soak.HangTimeout, "audio arrives", func() error {
			if call.Packets() == 0 {
				return visitor.ErrSilent
			}
			return nil
		})
		must(t, call.HangUp())
		return
	}
	page, m := connect(t, proxy), protocol.Message{Type: protocol.WebCall, Group: "echo", Audio: true}
	switch i % 10 {
	case 1:
		m.SDP = "v=0"
		page.send(t, m)
		page.refused(t, protocol.Reject, 488, "")
		must(t, page.Close())
		return
	case 2:
		page.send(t, m)
		m.Resume = page.expect(t, protocol.OK).Token
		must(t, page.Close())
		page = connect(t, proxy)
	}
	page.send(t, m)
	page.confirm(t)
	page.hangUp(t)
}

// A heap profile has a sample for each 512 kB, so a leak of 500 bytes a call fails.
func TestTenThousandCallsLeaveNothingBehind(t *testing.T) {
	host := loopback.Network()
	agent, err := echo.Listen("echo", host(11))
	must(t, err)
	t.Cleanup(func() { must(t, agent.Close()) })
	c := startCluster(t, host, "visitor_calls: 0, visitor_rate: 0", false)
	c.addGroup(t, "echo", "--calls-per-agent 10 --agent "+agent.URI())
	proxy, pair := fmt.Sprintf("ws://%s:8080/ws", host(1)), c.Nodes[:2]
	var goroutines, heap [2]int
	for i, n := range pair {
		goroutines[i], heap[i] = profiled(t, n, "goroutine", "count"), profiled(t, n, "heap", "B")
	}
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			t.Run("calls", func(t *testing.T) {
				for i := range 10_000 / 8 {
					variedCall(t, proxy, i)
				}
			})
		})
	}
	wg.Wait()
	c.idle(t)
	c.descriptorsAreClosed(t)
	for i, n := range pair {
		eventually.Holds(t, soak.HangTimeout, "the last transactions have ended at "+n.Name, func() error {
			more, grown := profiled(t, n, "goroutine", "count")-goroutines[i], profiled(t, n, "heap", "B")-heap[i]
			if more > 20 || grown > 5e6 {
				return fmt.Errorf("it has %d more goroutines and %d more bytes", more, grown)
			}
			e2e.Progress("%s has %d more goroutines and %d kB more heap", n.Name, more, grown/1000)
			return nil
		})
	}
}
