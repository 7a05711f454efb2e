package cli

import (
	"os"
	"strings"
	"testing"
)

func TestAStandaloneNodeHidesAClustersCommandsAndWarns(t *testing.T) {
	file := t.TempDir() + "/bellwether.yaml"
	if err := os.WriteFile(file, []byte("node: {data_dir: /nonexistent}\nwebcall: {server: pbx.test}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	at := func(command string) result {
		return run(t, Hooks{}, "", append(strings.Fields(command), "-c", file)...)
	}
	if help := at("--help").out + at("cluster --help").out; !strings.Contains(help, "  webcall ") || !strings.Contains(help, "  upgrade ") ||
		strings.Contains(help, "  voicemail ") || strings.Contains(help, "  join ") {
		t.Errorf("the help is\n%s", help)
	}
	if r := at("voicemail list"); !strings.Contains(r.err, "does not apply") || !strings.Contains(r.err, "webcall.smtp_server") {
		t.Errorf("voicemail list: %+v", r)
	}
	for _, command := range forStandalone {
		if r := at(command + " --help"); r.err != "" || !strings.Contains(r.out, "bellwether "+command) {
			t.Errorf("%s: %+v", command, r)
		}
	}
	if r := at("webcall status"); strings.Contains(r.err, "does not apply") {
		t.Errorf("webcall status: %+v", r)
	}
}
