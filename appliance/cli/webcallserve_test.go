package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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
