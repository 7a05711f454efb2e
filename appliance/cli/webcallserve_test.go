package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

func TestServeRefusesMistakesInOneLineAndStoresNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	const node = "node: {name: n1, run_dir: /nowhere}\n"
	for _, c := range []struct {
		flags, file, want string
		code              int
	}{
		{"", "", "no agent is named", Usage},
		{"--agent 1001", "", "has no host", Usage},
		{"--agent 1001 --strategy best", "", "--strategy is", Usage},
		{"--data-dir=", "", "--data-dir is empty", Usage},
		{"-c missing", "", "missing: no such file", Failed},
		{"-c f --data-dir d --port http", node, `bellwether: port "http" is not a whole number`, Failed},
		{"-c f --data-dir d", node + "webcall: {prot: 1}", "f:2: unknown key", Failed},
		{"-c f --data-dir d", node + "cluster: {address: 127.0.0.1:7400}\nsip: {domain: a.test, address: 127.0.0.1}", "a node of a cluster", Failed},
		{"-c f --agent a@127.0.0.1 --url https://a.test/", node + "tls: {certificate: acme, acme_directory: https://ca.invalid/}", "add --data-dir", Usage},
	} {
		if err := os.WriteFile("f", []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		code := Run(t.Context(), strings.Fields("webcall serve "+c.flags), IO{Out: &out, Err: &out}, Hooks{})
		files, _ := filepath.Glob("*")
		if got := out.String(); code != c.code || !strings.Contains(got, c.want) || strings.Count(got, "\n") != 1 || len(files) != 1 {
			t.Errorf("%s: exit code %d, files %v, %s", c.flags, code, files, got)
		}
	}
}

func TestAPrintedMessageStaysText(t *testing.T) {
	got := visitorMessageText(cdr.Missed{Name: "Ann\x1b[2J", Text: "one\nMessage for you"})
	if strings.Contains(got, "\x1b") || !strings.HasSuffix(got, "  Text     one\n           Message for you\n") {
		t.Errorf("got %q", got)
	}
}

func TestServeRefusesToStartWithoutItsSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("pki", 0o700); err != nil {
		t.Fatal(err)
	}
	const good = "webcall: {user: web}"
	write(t, "pki/begun", "")
	write(t, "bellwether.yaml.old", good)
	for _, text := range []string{"deleted", "", "# nothing\n", "webcall:\n"} {
		if text != "deleted" {
			write(t, "bellwether.yaml", text)
		}
		r := run(t, Hooks{}, "", "webcall", "serve", "--data-dir", ".")
		if old, _ := os.ReadFile("bellwether.yaml.old"); r.code != Failed || !strings.Contains(r.err, "bellwether.yaml.old") || string(old) != good {
			t.Errorf("%q: %+v; the previous settings are %q", text, r, old)
		}
	}
}

func TestACopiedConfigurationRollsNothingBack(t *testing.T) {
	original, copied := t.TempDir(), t.TempDir()
	for _, dir := range []string{original, copied} {
		write(t, dir+"/bellwether.yaml", "webcall: {}\nnode: {run_dir: /nowhere, data_dir: "+original+"}")
		cfg, err := config.Load(dir + "/bellwether.yaml")
		if err == nil {
			_, err = restoreTarget(cfg)
		}
		if (err != nil) != (dir == copied) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

func TestTheRecordOfAWebCallShowsWhoTalked(t *testing.T) {
	src := cluster()
	src.Records = []api.CallRecord{{ID: "1", From: "sip:web@pbx", To: "sip:600@pbx", Callee: "sip:bob@pbx", Half: "orig"}}
	if r := run(t, Hooks{}, "", "cdr", "list", "--socket", node(t, src)); !strings.Contains(r.out, "bob@pbx") {
		t.Errorf("%+v", r)
	}
}
