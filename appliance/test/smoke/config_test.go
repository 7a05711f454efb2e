package smoke

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// operator runs commands in a folder with the file f.yaml.
type operator struct {
	*testing.T
	node *localcluster.Node
	dir  string
}

func (o operator) write(name, text string) {
	must(o.T, os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o600))
}

// run expects an exit code, and texts in the output.
func (o operator) run(line string, code int, texts ...string) string {
	o.Helper()
	cmd := exec.CommandContext(hangContext(o.T), e2e.Binary(o.T), append(strings.Fields(line), "--socket", o.node.AdminSocket())...)
	cmd.Dir = o.dir
	out, _ := cmd.CombinedOutput()
	for _, text := range append(texts, "") {
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
			o.Fatalf("bellwether %s: want code %d and %q, got %d and\n%s", line, code, text, cmd.ProcessState.ExitCode(), out)
		}
	}
	return string(out)
}

// refuses expects that a file changes nothing.
func (o operator) refuses(text, flags string, cause ...string) {
	o.Helper()
	before := o.run("config export", 0)
	o.write("bad.yaml", text)
	o.run("config apply bad.yaml --yes "+flags, 1, cause...)
	o.run("config export", 0, before)
}

const firm = `settings:
  dial.country: DE
trunks:
  acme: {server: "127.0.0.1:9", probe: 0s, number: 0305550100}
users:
  21: {name: Front desk, password: {file: 21.txt}, mailbox: {pin: {file: pin.txt}}}
  22: {name: Sales, number: 0305550122}
  23: {}
groups:
  60:
    name: Sales
    members: [22, 23]
rooms:
  70: {pin: hidden}
routes:
  - {match: any, trunk: acme}
  - {match: 0305550100, user: 60}
`

func TestAnOfficeLivesInOneFile(t *testing.T) {
	host := loopback.Network()
	o := operator{t, start(t, host, "p1 i1 s1").Nodes[0], t.TempDir()}
	edited := func(oldnew ...string) string { return strings.NewReplacer(oldnew...).Replace(firm) }
	registers := func(user, password string) error {
		p, err := phone.New(phone.Config{AOR: aor(user), Password: password, Domain: domain, Proxy: o.node.P(), LocalIP: host(103)})
		must(t, err)
		defer p.Close()
		return p.Register(hangContext(t))
	}
	o.run("config rollback --yes", 1, "no configuration has been applied on this machine")

	// A missing secret is listed, admits nobody, and is no difference.
	o.write("f.yaml", firm)
	o.run("config diff f.yaml --exit-code", 1, "+ user 22: name Sales\n", "f.yaml differs in 11 objects")
	o.run("config apply f.yaml", 2, "there is no terminal")
	o.run("config apply f.yaml --yes", 0, "the password of user 21, 22, 23;", "the pin of mailbox 21;", "the pin of room 70;", "Result: done")
	o.run("config diff f.yaml --prune --exit-code", 0, "no differences")
	if registers("21", "") == nil || registers("21", e2e.Password) == nil {
		t.Error("a user without a password has registered")
	}
	if b, err := o.node.Admin.Mailbox(t.Context(), "21"); err != nil || !b.HasPIN {
		t.Errorf("the mailbox opens without a PIN: %v", err)
	}

	o.write("21.txt", e2e.Password+"\n")
	o.write("pin.txt", "5821")
	out := o.run("config apply f.yaml --yes --new-passwords", 0, "~ user 21: password missing -> new", "~ mailbox 21: pin missing -> new")
	must(t, registers("23", regexp.MustCompile(`\n23 +(\w{16}) `).FindStringSubmatch(out)[1]))
	o.run("config apply f.yaml --yes --new-passwords", 0, "no changes", "every user has a password")

	// What a phone sets stays, until the file names it.
	o.run("user services 22 --forward 21", 0)
	o.run("config diff f.yaml --exit-code", 0)
	o.write("f.yaml", edited("22: {name: Sales,", "22: {forward: off, dnd: on,", "0305550100, user: 60", "0305550100, user: 21"))
	o.write("21.txt", "another password")
	o.run("config apply f.yaml --yes", 0, "~ user 22: dnd (default) -> on, name Sales -> (default), forward 21 -> (default)", "- route +49305550100 to 60", "LOSES:    the password of user 21")
	must(t, registers("21", "another password"))
	o.run("user services 23 --withhold on", 0)
	o.run("config rollback --yes", 0, "Lost:     the password of user 21: a rollback cannot bring that back")
	o.run("config export", 0, "22: {name: Sales, number: \"+49305550122\", forward: 21}\n  23: {withhold: on}\n", "{match: \"+49305550100\", user: 60}")
	o.run("config rollback --yes", 0, "no changes")

	o.refuses(edited("trunk: acme", "trunk: acne"), "", `bad.yaml:16: route any to trunk acne: there is no trunk "acne"; write acme`)
	o.refuses(edited("dial.country", "dial.contry"), "", "bad.yaml:2: setting dial.contry: there is no such setting; write dial.country")
	o.refuses(edited("[22, 23]", "[22, 24]", "Front desk", "Other"), "", "bad.yaml:12: group 60: 24 does not exist")
	o.refuses(edited("  23: {}\n", ""), "--prune", "bad.yaml:11: group 60: 23 does not exist")
	o.refuses(edited("  23: {}\n", "  23: {}\n  23: {}\n"), "", "bad.yaml:8: user 23: it is written again on line 9")
	o.refuses(edited("  - {match: any, trunk: acme}\n", ""), "--prune", "RISK:     no trunk carries emergency calls", "--force")
	o.refuses(firm[:strings.Index(firm, "groups:")], "--prune", "the file has no section groups, so all of it is removed; the file may be truncated")
	o.refuses(strings.Replace(firm, "\n  - {match: 0305550100, user: 60}\n", "", 1), "--prune", "the last line of the file has no end")
	o.refuses("", "--prune --force", "bad.yaml:1: the file is empty")
	own, err := os.ReadFile(o.node.ConfigFile())
	must(t, err)
	o.refuses(string(own), "--prune", "this looks like a node's own file")

	// A user's own keys take effect without pruning.
	o.write("f.yaml", edited("number: 0305550122", "number: 0305550199", "23: {}", "23: {number: 0305550199}", "mailbox: {pin: {file: pin.txt}}", "mailbox: false"))
	o.run("config apply f.yaml --yes", 0, "- route +49305550122 to 22", "- mailbox 21", "route +49305550199 to 22 and route +49305550199 to 23 each get a share")
	o.run("config export --no-phone-settings", 0, "22: {name: Sales, number: \"+49305550199\"}")
	o.refuses(firm+"hours:\n  60:\n    closed: 21\n    timezone: Europe/Bern\n", "", "bad.yaml:21: hours 60:")
	o.run("config check -c f.yaml", 1, "check it with 'bellwether config diff f.yaml'")

	// A number is given anew, and what names it means the new holder.
	o.write("f.yaml", edited("  23: {}\n", "", "  70:", "  23: {}\n  70:"))
	o.run("config apply f.yaml --yes --prune", 0, "- user 23", "+ room 23")
	o.run("config diff f.yaml --prune --exit-code", 0)

	r := api.ConfigRequest{Config: api.Config{Rooms: []api.ConfigRoom{{Number: "71"}}}}
	p, err := o.node.Admin.PlanConfig(t.Context(), r)
	must(t, err)
	o.run("user set 22 --name Somebody", 0)
	r.Basis = p.Basis
	_, err = o.node.Admin.ApplyConfig(t.Context(), r, func(api.ConfigProgress) {})
	if e, _ := errors.AsType[*api.Error](err); e == nil || !strings.Contains(e.Message, "has changed since the plan") {
		t.Errorf("a plan was applied after another's change: %v", err)
	}
}
