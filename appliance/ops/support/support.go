// Package support gathers what somebody needs who is to help with a node or a PN, in one file that
// can be given away.
//
// It sends nothing. Only what Gather or GatherPN lists is in it: no file of the node as it is, no
// subscribers, calls, traces or audit log.
//
// Invariants: identities, credentials, URLs and all addresses but those of nodes are masked;
// what is left is searched for secrets, and if one is found nothing is written.
//
// Failure modes: what cannot be asked, as a node that is dead, leaves its error in its place.
package support

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
)

const (
	askWithin = 10 * time.Second
	maxLines  = "50000" // of the log
)

// File is a part of a bundle.
type File struct {
	Name string `json:"name"`
	Text string `json:"-"`
}

type bundle []File

func (b *bundle) add(ctx context.Context, name string, get func(context.Context) ([]byte, error)) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	text, err := get(ctx)
	if err != nil {
		text = fmt.Appendln(text, "unavailable:", err)
	}
	*b = append(*b, File{name, string(text)})
}

// ofMachine returns the parts that a node and a PN have alike.
func ofMachine(ctx context.Context, version string, since time.Duration, units ...string) (all bundle) {
	command := func(name string, args ...string) {
		all.add(ctx, name, func(ctx context.Context) ([]byte, error) {
			return exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
		})
	}
	all = append(all, File{"version.txt", fmt.Sprintln("bellwether", version, runtime.Version(), runtime.GOARCH, runtime.NumCPU(), "cores")})
	command("kernel.txt", "uname", "-srv")
	command("units.txt", append([]string{"systemctl", "show", "--property=Id,ActiveState,SubState,Result,NRestarts,ExecMainStartTimestamp"}, units...)...)
	command("log.txt", "journalctl", "--quiet", "--output=short-iso", "--unit=bellwether*", "--lines="+maxLines, fmt.Sprintf("--since=-%.0fs", since.Seconds()))
	return all
}

// Gather returns the parts for the node of a configuration file, with the log of so long.
func Gather(ctx context.Context, file, version string, since time.Duration) ([]File, error) {
	all := ofMachine(ctx, version, since, "bellwether", "bellwether-addresses", "bellwether-esp.socket", "bellwether-offload.socket")
	all.add(ctx, "check.json", func(context.Context) ([]byte, error) { return indented(checkup.All(file), nil) })
	cfg, err := config.Load(file)
	if err != nil { // check.json tells
		return clean(all, newMasker(), nil)
	}
	nodes := []netip.Addr{cfg.SIP.Address, cfg.SIP.Address6}
	members, _ := identity.Members(cfg) // then their addresses are masked
	for _, m := range members.Members {
		addr, _ := netip.ParseAddrPort(m.Addr)
		nodes = append(nodes, addr.Addr())
	}
	admin := api.New(cfg.AdminSocket())
	defer admin.Close()
	cfg.Text = "" // nobody knows what its comments say
	all.add(ctx, "config.json", func(context.Context) ([]byte, error) { return indented(withoutSecrets(*cfg), nil) })
	all.add(ctx, "settings.json", func(ctx context.Context) ([]byte, error) { return indented(admin.Settings(ctx)) })
	all.add(ctx, "metrics.txt", func(ctx context.Context) ([]byte, error) { return metrics(ctx, cfg.Metrics.Listen) })
	all.add(ctx, "status.json", func(ctx context.Context) ([]byte, error) {
		s, err := admin.Status(ctx)
		for _, n := range s.Nodes {
			a, _ := netip.ParseAddr(n.Service)
			nodes = append(nodes, a)
		}
		return indented(s, err)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return clean(all, newMasker(nodes...), secrets(cfg))
}

func indented[T any](v T, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false) // or a URL would end at its first &
	err = e.Encode(v)
	return b.Bytes(), err
}

func metrics(ctx context.Context, at netip.AddrPort) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	resp, err := new(http.Transport).RoundTrip(req) // never through $HTTP_PROXY
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, 8<<20))
}

// secrets are the lines of a node's keys, its passwords, and what may be secret of its webhook.
func secrets(cfg *config.Config) (all []string) {
	dir := cfg.Node.DataDir
	all = wordsOf(filepath.Join(identity.Dir(dir), pki.NodeKeyFile), filepath.Join(identity.CADir(dir), pki.CAKeyFile), backup.KeyFile(dir), cfg.TLS.Key)
	all = append(all, cfg.WebCall.Password, cfg.WebCall.VisitorSecret, cfg.WebCall.TURNSecret, cfg.WebCall.WebhookSecret, cfg.HEP.Password)
	for _, webhook := range []string{cfg.Alarms.Webhook, cfg.WebCall.Webhook} {
		if u, err := url.Parse(webhook); err == nil {
			all = append(all, u.User.String(), u.RawQuery)
		}
	}
	return slices.DeleteFunc(all, tooShort)
}

// tooShort reports whether a text might be in a bundle by chance.
func tooShort(s string) bool { return len(s) < 12 }

func wordsOf(files ...string) (all []string) {
	for _, file := range files {
		text, _ := os.ReadFile(file) // not each node has each
		all = append(all, strings.Fields(string(text))...)
	}
	return all
}

func clean(all []File, m *masker, known []string) ([]File, error) {
	for i, f := range all {
		all[i].Text = m.mask(f.Text)
		if line := secretIn(all[i].Text, known); line > 0 {
			return nil, fmt.Errorf("line %d of %s contains a secret, so no bundle is written; report that, and for the log use a shorter --since", line, f.Name)
		}
	}
	return all, nil
}

// Write writes the parts as a new .tar.gz.
func Write(name string, all []File) error {
	return durable.Create(name, 0o600, func(w io.Writer) (err error) {
		z := gzip.NewWriter(w)
		t := tar.NewWriter(z)
		for _, f := range all {
			err = cmp.Or(err, t.WriteHeader(&tar.Header{Name: "bellwether-support/" + f.Name, Mode: 0o600, Size: int64(len(f.Text)), ModTime: time.Now()}))
			_, written := io.WriteString(t, f.Text)
			err = cmp.Or(err, written)
		}
		return cmp.Or(err, t.Close(), z.Close())
	})
}

func withoutSecrets(cfg config.Config) config.Config {
	cfg.WebCall.Password, cfg.WebCall.VisitorSecret, cfg.WebCall.TURNSecret = "", "", ""
	cfg.WebCall.Webhook, cfg.WebCall.WebhookSecret, cfg.WebCall.SMTP.Password = "", "", ""
	cfg.HEP.Password = ""
	cfg.TLS.ACMEEABKeyID, cfg.TLS.ACMEEABKey = "", nil
	return cfg
}
