//go:build soak

package join

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
)

func TestANodeWithoutVoicemailRestoresWhatItsHookCopied(t *testing.T) {
	t.Parallel()
	o, dir := &office{t: t, at: loopback.Network()}, e2e.Dir(t)
	third := localcluster.NodeSpec{Name: "n3", Address: o.at(3), Service: o.at(13), Workers: []string{"p3", "i3", "s3"}, Setup: []string{"backup: {hook: " + dir + "/hook}"}}
	o.Cluster = startOffice(t, []string{"alice", "bob"}, o.at.node(1), o.at.node(2), third)
	n1, n2, n3 := o.Nodes[0], o.Nodes[1], o.Nodes[2]
	awaitWhole(t, n1)
	whenLed(t, n1, "voicemail", "set", "alice")
	whenLed(t, n1, "trunk", "add", "provider", "--server", o.at(50).String())
	o.call(n1)
	eventuallySays(t, n3, "answered", "cdr", "list")

	says(t, does(t, n3, "backup", "create"), "1 mailbox,")
	eventuallySays(t, n1, "backup_hook_failed:n3", "alarm", "list")
	must(t, os.WriteFile(dir+"/hook", []byte("#!/bin/sh\ncp \"$1\" "+dir+"/copy.tar\n"), 0o700))
	does(t, n3, "reload")
	eventuallySays(t, n3, "intact", "backup", "verify", dir+"/copy.tar")

	n1.Kill()
	n2.Kill()
	_, err := run(t, n3, "backup", "create", dir+"/late.tar")
	says(t, err, "is incomplete: it lacks mailboxes and attendants: voicemail worker")
	says(t, does(t, n3, "backup", "list", dir), "incomplete")
	n3.Kill()
	says(t, does(t, n3, "cluster", "recover", "--dry-run"), "n3 has no current copy")
	says(t, does(t, n2, "cluster", "recover", "--dry-run"), "this node's copy of the mailboxes")

	must(t, errors.Join(os.RemoveAll(n3.DataDir()), os.Remove(n3.ConfigFile())))
	plan := does(t, n3, "backup", "restore", dir+"/copy.tar", "--yes", "--key", backup.KeyFile(n1.DataDir()))
	says(t, plan, "the voicemail worker v3 on n3")
	must(t, n3.Start())
	eventuallySays(t, n3, `"enabled": true`, "voicemail", "show", "alice", "--json")
	eventuallySays(t, n3, "answered", "cdr", "list")
	eventually.True(t, time.Minute, "p3 serves the oldest P-CSCF group, which has the trunks", func() bool {
		status, _ := n3.Admin.Status(t.Context())
		proxies := slices.DeleteFunc(status.Workers, func(w api.Worker) bool { return w.Kind != "p-cscf" })
		return len(proxies) == 3 && slices.MinFunc(proxies, func(a, b api.Worker) int { return int(a.Group) - int(b.Group) }).Serving == "p3"
	})
	o.call(n3)

	says(t, does(t, n1, "recover", "--yes"), "Plan: rejoin")
	does(t, n2, "cluster", "rejoin", "--yes")
	must(t, errors.Join(n1.Start(), n2.Start()))
	whenLed(t, n1, "node", "failover", "n3", "--yes")
	n3.Kill()
	eventuallySays(t, n1, `"enabled": true`, "voicemail", "show", "alice", "--json")
}

func startOffice(t testing.TB, users []string, nodes ...localcluster.NodeSpec) *localcluster.Cluster {
	c := e2e.Start(t, localcluster.Spec{Domain: "ims.test", PortP: 5060, PortI: 5062, PortS: 5064, PortNode: 7400, PortHTTP: 9400, Nodes: nodes})
	_, err := c.Nodes[0].Admin.ImportSubscribers(t.Context(), crowd.Config{Domain: "ims.test", Password: e2e.Password, Users: users}.Subscribers())
	fatalIf(t, err)
	return c
}

func fatalIf(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// A mailbox of the benchmark has 4 MB, in messages of 33 s.
const messagesEach, messageSize = 16, 256 << 10

// inventedMailboxes is a store that computes its content.
type inventedMailboxes struct {
	backup.Store
	keys []string
}

func (s inventedMailboxes) Keys(_ context.Context, after string, _ int) ([]string, error) {
	return slices.DeleteFunc(slices.Clone(s.keys), func(key string) bool { return key <= after }), nil
}

func (inventedMailboxes) Get(context.Context, string) ([]kv.Record, error) {
	records := []kv.Record{{Name: "voicemail/settings", Value: []byte("{}")}}
	for range messagesEach {
		id := kv.NewBlobID()
		records = append(records, kv.Record{Name: "voicemail/message/" + id, TTL: 24 * time.Hour, Value: fmt.Appendf(nil, `{"audio":{"id":%q,"size":%d}}`, id, messageSize)})
	}
	return records, nil
}

func (inventedMailboxes) ReadBlob(_ context.Context, b kv.Blob) ([]byte, error) {
	data := make([]byte, b.Size)
	_, err := rand.NewChaCha8(sha256.Sum256([]byte(b.ID))).Read(data)
	return data, err
}

// BenchmarkBackup restores messages on a real node, waits until it has loaded them, and backs them up.
func BenchmarkBackup(b *testing.B) {
	for _, mb := range []int{512, 2048} {
		b.Run(fmt.Sprint(mb, "MB"), func(b *testing.B) { measureBackup(b, mb<<20/messageSize/messagesEach) })
	}
}

func measureBackup(b *testing.B, mailboxes int) {
	var users []string
	var store inventedMailboxes
	for i := range mailboxes {
		users, store.keys = append(users, fmt.Sprint(10000+i)), append(store.keys, fmt.Sprintf("sip:%d@ims.test", 10000+i))
	}
	spec := subnet(loopback.Network()).node(1)
	spec.Setup = []string{"voicemail: {storage_mb: 4096}"}
	n, file := startOffice(b, users, spec).Nodes[0], filepath.Join(e2e.Dir(b), "large.tar")
	small, err := n.Admin.Backup(b.Context(), "")
	fatalIf(b, errors.Join(err, n.Stop()))
	cfg, err := config.Load(n.ConfigFile())
	fatalIf(b, err)
	key, _ := backup.ReadKey(small.Key)
	base, err := backup.Verify(b.Context(), small.File, key, nil)
	fatalIf(b, err)
	defer base.Close()
	_, err = backup.Create(b.Context(), file, cfg, "benchmark", base.State, time.Now(), backup.Source{Voicemail: store})
	fatalIf(b, err)

	memory := func(name string, kB int64) {
		if b.ReportMetric(float64(kB>>10), name+"-MB"); kB > 200<<10 {
			b.Errorf("%s has taken %d MB of memory", name, kB>>10)
		}
	}
	command := func(verb string, args ...string) {
		began := time.Now()
		cmd := exec.CommandContext(b.Context(), e2e.Binary(b), append([]string{"backup", verb, file, "-c", n.ConfigFile()}, args...)...)
		out, err := cmd.CombinedOutput()
		if text := string(out); err != nil || !strings.Contains(text, fmt.Sprint(mailboxes*messagesEach, " messages")) || !strings.Contains(text, " MB\n") {
			b.Fatalf("%s, with all messages and with progress: %v\n%s", verb, err, out)
		}
		b.ReportMetric(time.Since(began).Seconds(), verb+"-s")
		memory(verb, cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	}
	command("restore", "--yes")
	began := time.Now()
	fatalIf(b, errors.Join(os.Remove(file), n.Start()))
	eventually.NoError(b, 10*time.Minute, func() error {
		if _, err := os.Stat(filepath.Join(n.DataDir(), "restore")); err == nil {
			return errors.New("the voicemail is not loaded")
		}
		return nil
	})
	b.ReportMetric(time.Since(began).Seconds(), "load-s")
	command("create")
	command("verify")
	for _, process := range []string{"front", "worker"} {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Processes(process)[0]))
		fatalIf(b, err)
		var kB int64
		_, peak, _ := strings.Cut(string(status), "VmHWM:")
		_, err = fmt.Sscan(peak, &kB)
		fatalIf(b, err)
		memory(process, kB)
	}
}
