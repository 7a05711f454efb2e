//go:build integration || soak

package chaos

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// The data directory is a tmpfs that runs out of bytes, and then of inodes.
func TestASingleNodeOutlastsAFullDisk(t *testing.T) {
	ctx, dir := t.Context(), e2e.Dir(t)
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	data := filepath.Join(dir, "n1", "data")
	must(errors.Join(os.MkdirAll(data, 0o700), sh("mount -t tmpfs -o size=64M,nr_inodes=400,mode=700 tmpfs "+data)))
	t.Cleanup(func() { must(sh("umount " + data)) })
	loopback := func(host byte) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, host}) }
	n := e2e.Start(t, localcluster.Spec{
		Dir: dir, Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: loopback(11), Workers: []string{"p1", "i1", "s1", "v1"}}},
	}).Nodes[0]

	run := func(line string) (string, error) {
		cmd := exec.Command(e2e.Binary(t), append([]string{"-c", n.ConfigFile()}, strings.Fields(line)...)...)
		cmd.Stdin = strings.NewReader(e2e.Password + "\n")
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%s: %w: %s", line, err, out)
		}
		return string(out), err
	}
	do := func(line string) error { _, err := run(line); return err }
	awaitStatus := func(text string, shown bool) {
		t.Helper()
		eventually.NoError(t, time.Minute, func() error {
			out, _ := run("status") // an alarm sets the exit code
			if strings.Contains(strings.Join(strings.Fields(out), " "), text) != shown {
				return errors.New(out)
			}
			return nil
		})
	}
	open := func(name string, host byte) *phone.Phone {
		p, err := phone.New(phone.Config{
			AOR: "sip:" + name + "@" + domain, Password: e2e.Password, Domain: domain, Proxy: n.P(), LocalIP: loopback(host), Mode: phone.Answer, ToneHz: 440,
		})
		must(err)
		t.Cleanup(p.Close)
		return p
	}
	alice, bob, provider := open("alice", 21), open("bob", 22), open("112", 23)
	must(errors.Join(do("subscriber add alice --password-stdin"), do("subscriber add bob --password-stdin"), do("settings set media.relay always"),
		do("settings set dial.country DE"), do("trunk add acme --server "+provider.Addr().String()), do("route add emergency --trunk acme"), alice.Register(ctx), bob.Register(ctx)))
	var calls []string
	call := func(to string) {
		t.Helper()
		r, err := alice.Call(ctx, "sip:"+to+"@"+domain, phone.CallOptions{OnTalk: func(talk *phone.Talk) {
			defer talk.HangUp()
			if err := eventually.Poll(time.Minute, func() error {
				list, err := n.Admin.Calls(ctx, api.CallQuery{})
				if len(list.Calls) != 1 || list.Calls[0].Audio == (api.Audio{}) || talk.RTPReceived() == 0 {
					return fmt.Errorf("the call to %s has no relayed audio: %+v, %v", to, list, err)
				}
				return nil
			}); err != nil {
				t.Error(err)
			}
		}})
		if calls = append(calls, r.CallID); err != nil || r.Status != 200 {
			t.Fatalf("the call to %s: %d %s, %v", to, r.Status, r.Reason, err)
		}
	}

	junk := filepath.Join(data, "junk")
	must(errors.Join(os.Mkdir(junk, 0o700), os.WriteFile(filepath.Join(junk, "most"), make([]byte, 48<<20), 0o600)))
	awaitStatus("the disk of node n1 is nearly full", true)
	must(fill(filepath.Join(junk, "rest")))
	awaitStatus("new users and subscriber changes are refused; it takes no voice messages", true)
	bob.Close()
	bob = open("bob", 24) // a contact that the disk does not know
	must(bob.Register(ctx))
	call("112")
	for i := range 100 { // more than the pages that the log has written before
		_, err := n.Admin.Set(ctx, "ha.takeovers_per_hour", fmt.Sprint(10+i))
		must(err)
	}

	must(errors.Join(n.Stop(), fill(filepath.Join(junk, "freed"))))
	for i := range 400 {
		if err := os.WriteFile(filepath.Join(junk, fmt.Sprint(i)), nil, 0o600); !errors.Is(err, syscall.ENOSPC) {
			must(err)
		}
	}
	must(n.Start())
	eventually.NoError(t, time.Minute, func() error { return alice.Register(ctx) })
	call("bob")
	for _, line := range []string{"subscriber add carol --password-stdin", "voicemail set alice"} {
		if err := do(line); !strings.Contains(fmt.Sprint(err), "is full") {
			t.Errorf("%s is not refused for the full disk: %v", line, err)
		}
	}

	must(os.RemoveAll(junk))
	eventually.NoError(t, time.Minute, func() error { return do("subscriber add carol --password-stdin") })
	awaitStatus("the disk of node", false)
	for _, id := range calls {
		eventually.True(t, time.Minute, "a call of the meantime has its record", func() bool {
			page, _ := n.Admin.CallRecords(ctx, api.CallRecordQuery{CallID: id})
			return len(page.Records) == 1 && page.Records[0].Outcome == "answered"
		})
	}
	if out, _ := run("status"); strings.Contains(out, "exited") {
		t.Errorf("a process has ended:\n%s", out)
	}
}
