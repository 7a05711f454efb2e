package cli

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCheckFindsTheFaultsOfAPN(t *testing.T) {
	dir, stop := startPN(t, 1, p2p.Settings{CA: true, BackupHook: "/nonexistent/copy"})
	t.Setenv(pnDirVariable, dir)
	finds := func(patterns ...string) {
		t.Helper()
		eventually.NoError(t, soak.HangTimeout, func() error {
			r := run(t, Hooks{}, "", "check")
			if want := "(?s)" + strings.Join(patterns, ".*"); r.code != Failed || !regexp.MustCompile(want).MatchString(r.out) {
				return fmt.Errorf("got %+v, want %q", r, want)
			}
			return nil
		})
	}
	token, err := p2p.Client{Dir: dir}.Token(t.Context())
	noError(t, err)
	ring, bootstrap, err := p2p.ParseToken(token)
	noError(t, err)
	_, stopOther := startPN(t, 2, p2p.Settings{Ring: ring, Bootstrap: bootstrap})
	finds("ok +config", "ok +ports +in use by the running PN", "clock", "disk", "61000-64999", "ok +certificate", "failed +hook", "ok +ring +2 of 2")
	stopOther()
	finds(fmt.Sprintf("warning +ring +PN %v:17500 is down", pnAddress(2)))

	stop()
	finds("ok +ports +all are free", "warning +ring +[^\n]*is not running")
	taken, err := net.ListenPacket("udp", pnAddress(1).String()+":15060")
	noError(t, err)
	defer func() { noError(t, taken.Close()) }()
	noError(t, os.Remove(filepath.Join(dir, p2p.TrustFile)))
	finds(`failed +ports +port \S+:15060 is in use`, "failed +certificate", "pn ca install")
	write(t, filepath.Join(dir, "pn.json"), `{"sip_prot": 1}`)
	finds("failed +config", "sip_prot")
}

func TestTheSupportBundleOfAPNHasNoSecret(t *testing.T) {
	dir, stop := startPN(t, 1, p2p.Settings{CA: true})
	t.Setenv(pnDirVariable, dir)
	bin, log := t.TempDir(), filepath.Join(dir, "log")
	noError(t, os.WriteFile(filepath.Join(bin, "journalctl"), []byte("#!/bin/sh\nexec /bin/cat "+log+"\n"), 0o700))
	t.Setenv("PATH", bin)
	const password = "correct-horse"
	for _, line := range []string{
		"subscriber add alice.smith --password-stdin", "voicemail set alice.smith", "backup create",
		fmt.Sprintf("trunk add acme --server %v:15060 --user account --password-stdin", pnAddress(2)),
	} {
		if r := run(t, Hooks{}, password+"\n", strings.Fields(line)...); r.code != OK {
			t.Fatalf("%s: %+v", line, r)
		}
	}
	token, err := p2p.Client{Dir: dir}.Token(t.Context())
	noError(t, err)
	secrets := []string{token, digest.HA1(digest.MD5, "alice.smith", "example.org", password)}
	for _, name := range []string{"pn.json", p2p.TrustFile, "backup.key"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		noError(t, err)
		for _, found := range regexp.MustCompile(`(?:"secret": "|"key":"|^)([\w+/=-]{40,})`).FindAllSubmatch(text, -1) {
			secrets = append(secrets, string(found[1]))
		}
	}
	if len(secrets) != 6 {
		t.Fatalf("%d secrets, want the token, a hash, the ring's secret, and the keys of the PN, the CA and the backups", len(secrets))
	}
	bundle := func() (text, refusal string) {
		name := filepath.Join(t.TempDir(), "bundle.tar.gz")
		r := run(t, Hooks{}, "", "support-bundle", name)
		f, err := os.Open(name)
		if err != nil {
			return "", r.err
		}
		defer func() { noError(t, f.Close()) }()
		z, err := gzip.NewReader(f)
		noError(t, err)
		b, err := io.ReadAll(z)
		noError(t, err)
		return string(b), ""
	}
	text, refusal := bundle()
	for _, want := range []string{`"ring_port": 17500`, `"pns": [`, `"alarms": [`, "dial.country", "msg=audit", "in use by the running PN"} {
		if !strings.Contains(text, want) {
			t.Errorf("the bundle lacks %s; %s", want, refusal)
		}
	}
	for i, secret := range append([]string{password, "alice.smith"}, secrets...) {
		if strings.Contains(text, secret) {
			t.Errorf("the bundle has secret %d", i)
		}
	}

	stop()
	write(t, log, "mailbox=alice.smith caller=alice.smith call_id="+strings.Repeat("0a", 16)+"\n")
	if text, refusal = bundle(); !strings.Contains(text, "is not running") || strings.Contains(text, "alice.smith") {
		t.Errorf("the bundle of a stopped PN: %s%s", refusal, text)
	}
	for i, secret := range secrets {
		write(t, log, "by mistake "+secret+"\n")
		if text, _ = bundle(); strings.Contains(text, secret) {
			t.Errorf("the bundle has secret %d from the log", i)
		}
	}
}

func TestConfigCheckAtAPNChecksItsFile(t *testing.T) {
	dir, stop := startPN(t, 1, p2p.Settings{CA: true})
	stop()
	t.Setenv(pnDirVariable, dir)
	text, err := os.ReadFile(p2p.SettingsFile(dir))
	noError(t, err)
	for line, want := range map[string]string{
		`"metrics_listen": ":9090",`: "Metrics      0.0.0.0:9090",
		`"metric_listen": ":9090",`:  `pn.json:2: unknown key "metric_listen"; write metrics_listen`,
	} {
		write(t, p2p.SettingsFile(dir), strings.Replace(string(text), "{", "{\n"+line, 1))
		if r := run(t, Hooks{}, "", "config", "check"); !strings.Contains(r.out+r.err, want) || (r.code == OK) != (r.err == "") {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}
