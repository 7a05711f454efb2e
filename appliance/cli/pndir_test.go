package cli

import (
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
)

// shellStep is a command line, with what it prints on either output, and its exit code.
type shellStep struct {
	line, want string
	code       int
}

// typeAt runs command lines at the PN of a directory.
func typeAt(t *testing.T, dir string, steps ...shellStep) {
	t.Helper()
	for _, step := range steps {
		r := run(t, Hooks{}, "correct-horse\n", append(strings.Fields(step.line), "--dir", dir)...)
		if got := strings.Join(strings.Fields(r.out+r.err), " "); r.code != step.code || !strings.Contains(got, step.want) {
			t.Errorf("%s: got %+v, want %q", step.line, r, step.want)
		}
	}
}

func TestEveryCommandAtAPNTakesDir(t *testing.T) {
	dir, _ := startPN(t, 1, p2p.Settings{CA: true})
	t.Setenv(configVariable, "/nonexistent/node.yaml")
	t.Setenv(accessVariable, "/nonexistent/access")
	typeAt(t, dir,
		shellStep{"status", "Ring example.org, 1 of 1 PNs up", OK},
		shellStep{"user add 401", "401", OK},
		shellStep{"subscribers", "401@example.org", OK},
		shellStep{"voicemail set 401", "Mailbox", OK},
		shellStep{"settings list", "dial.country", OK},
		shellStep{"backup create", dir, OK},
		shellStep{"config check", "pn.json is valid", OK},
		shellStep{"tui", "SHARE", OK},
		shellStep{"pn list", "SHARE", OK},
		shellStep{"worker list", "worker list is for a cluster, and --dir names a PN", Usage},
		shellStep{"status --socket /run/x", "give one of them", Usage})
	typeAt(t, t.TempDir(), shellStep{"status", "has no PN", Failed})
	typeAt(t, "", shellStep{"status", "--dir is empty", Usage})
}

func TestTheHelpTeachesOneCommandForEachJob(t *testing.T) {
	dir, _ := startPN(t, 1, p2p.Settings{CA: true})
	typeAt(t, dir,
		shellStep{"pn subscriber add 401", "use bellwether user", Usage},
		shellStep{"pn forget 192.0.2.9:7500", "pn remove PN --keep-certificate", Usage},
		shellStep{"pn remove 192.0.2.9:7500 --keep-certificate --dry-run", "keeps its certificate", OK},
		shellStep{"pn remove 192.0.2.9:7500 --keep-certificate --former", "give one of them", Usage},
		shellStep{"pn remove 192.0.2.9:7500 --keep-certificate", "is not a PN that is down", Failed},
		shellStep{"pn user add 401", "use bellwether user add", Usage},
		shellStep{"pn ca replace --yes", "bwpn2-", OK},
		shellStep{"pn ca finish --yes", "is trusted", OK},
		shellStep{"pn ca finish", "is trusted", OK})
}

// joinPN starts a PN in the ring of a directory's.
func joinPN(t *testing.T, holder string, number byte, s p2p.Settings) (dir string, stop func()) {
	token, err := p2p.Client{Dir: holder}.Token(t.Context())
	noError(t, err)
	s.Ring, s.Bootstrap, err = p2p.ParseToken(token)
	noError(t, err)
	return startPN(t, number, s)
}

func TestOnlyAHolderIsToldToCreateAToken(t *testing.T) {
	holder, _ := startPN(t, 1, p2p.Settings{CA: true})
	joined, _ := joinPN(t, holder, 2, p2p.Settings{})
	for _, dir := range []string{holder, joined} {
		s, err := p2p.Load(dir)
		noError(t, err)
		if text := nextAtPN(s, dir, p2p.CreatesTokens(dir, s)); strings.Contains(text, "pn token") != (dir == holder) || !strings.Contains(text, "bellwether user add 1001 --dir "+dir) {
			t.Errorf("a PN prints %s", text)
		}
	}
}
