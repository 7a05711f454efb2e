//go:build integration || soak

package acceptance

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"bellwether/appliance/lab/localcluster"
)

// consoleOf starts a cluster whose first node has a console, and a person with a key
// that is not known there yet.
func consoleOf(t testing.TB) (*localcluster.Node, person) {
	t.Helper()
	n := start(t, usual, func(s *localcluster.Spec) { withConsole(t, s).Close() }).Nodes[0]
	synced(t, n)
	return n, newPerson(t, n.ConfigFile())
}

// TestScriptsBySSH plays testdata/*.txtar, each on a cluster of its own, with OpenSSH
// in a terminal of tmux. $NODE is the address of the console, $DATA the data directory
// of its node and $KEY a public key. Beside the commands of testscript there are
//
//	login        open the screens
//	press KEY... by the names that tmux has for them
//	sees REGEXP...
//
//test:soak
func TestScriptsBySSH(t *testing.T) {
	type seat struct {
		*console
		login func() *console
	}
	at := func(ts *testscript.TestScript) *seat { return ts.Value("seat").(*seat) }
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			t := env.T().(testing.TB)
			n, p := consoleOf(t)
			key, err := os.ReadFile(p.dir + "/alice.pub")
			env.Vars = append(env.Vars, "PATH="+p.dir+":"+os.Getenv("PATH"), "NODE="+n.Address.String(), "DATA="+n.DataDir(), "KEY="+string(key))
			env.Values["seat"] = &seat{login: func() *console {
				return sit(t, t.TempDir(), p.dir+"/ssh -p 2222 -o SetEnv=LANG=C.UTF-8 "+n.Address.String()+`; printf '\nended with %d\n' $?; exec cat`)
			}}
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"login": func(ts *testscript.TestScript, _ bool, _ []string) { at(ts).console = at(ts).login() },
			"press": func(ts *testscript.TestScript, _ bool, keys []string) { at(ts).press(keys...) },
			"sees":  func(ts *testscript.TestScript, _ bool, patterns []string) { at(ts).sees(patterns...) },
		},
	})
}
