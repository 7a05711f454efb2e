package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

//test:long
func TestAnIncompleteBackupIsWrittenAndFails(t *testing.T) {
	dir, _ := startPN(t, 11, p2p.Settings{CA: true})
	t.Setenv(pnDirVariable, dir)
	token, err := p2p.Client{Dir: dir}.Token(t.Context())
	noError(t, err)
	ring, bootstrap, err := p2p.ParseToken(token)
	noError(t, err)
	_, stopOther := startPN(t, 12, p2p.Settings{Ring: ring, Bootstrap: bootstrap})
	await := func(status string) {
		eventually.NoError(t, soak.HangTimeout, func() error {
			if r := run(t, Hooks{}, "", "status"); !strings.Contains(r.out, status) {
				return fmt.Errorf("got %+v, want %q", r, status)
			}
			return nil
		})
	}
	await("2 of 2 PNs up")
	stopOther()
	await("1 of 2 PNs up")
	for _, flag := range []string{"--wide", "--json"} {
		file := filepath.Join(dir, "backup"+flag)
		for _, command := range []string{"create", "verify"} {
			r := run(t, Hooks{}, "", "backup", command, file, flag)
			if r.code != Failed || strings.Count(r.err, "\n") != 1 || !strings.Contains(r.err, "is incomplete") {
				t.Errorf("backup %s %s: got %+v, want one line and a failure", command, flag, r)
			}
			if _, err := os.Stat(file); err != nil || !strings.Contains(strings.ToLower(r.out), "lacks") || flag == "--json" && !json.Valid([]byte(r.out)) {
				t.Errorf("backup %s %s: got %+v, %v, want the file and its contents", command, flag, r, err)
			}
		}
	}
}
