package cli

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	screens "bellwether/tui/app"
)

func TestEveryCommandStatesWhereItRuns(t *testing.T) {
	for _, c := range leaves(Commands()) {
		if placesOf(c) == 0 {
			t.Errorf("%s does not say where it runs; give it Annotations: runs(...)", c.CommandPath())
		}
	}
}

func TestThePaletteOfAPNOffersNoCommandOfACluster(t *testing.T) {
	for _, c := range leaves(Commands()) {
		if screens.AtPN(wordsOf(c)) && placesOf(c)&onPN == 0 {
			t.Errorf("the palette of a PN offers %s, which does not run there", c.CommandPath())
		}
	}
}

// runBySSH runs a command line as the SSH console does.
func runBySSH(t *testing.T, client *api.Client, line string) (code int, out, errs string) {
	var o, e strings.Builder
	code = Remote(t.Context(), strings.Fields(line), IO{strings.NewReader(""), &o, &e}, "1.3", client)
	return code, o.String(), e.String()
}

// The list is a second opinion on the commands that open files or start processes.
func TestOnlyCommandsThatAskTheNodeRunFromADistance(t *testing.T) {
	ofMachine := []string{
		"access grant", "attendant check", "attendant export", "attendant set", "backup", "bench", "check",
		"cluster init", "cluster issue", "cluster join", "cluster recover", "cluster rejoin", "cluster renew",
		"cluster renumber", "cluster token", "cluster upgrade", "config check", "console", "debug", "demo", "drill",
		"front-process", "pn", "setup", "subscriber import", "support-bundle", "voicemail export", "webcall serve",
		"worker-process",
	}
	client := api.New(node(t, &admintest.Source{}))
	defer client.Close()
	for _, c := range leaves(Commands()) {
		name := wordsOf(c)
		if placesOf(c)&bySSH != 0 && !slices.ContainsFunc(ofMachine, func(p string) bool { return strings.HasPrefix(name, p) }) {
			continue
		}
		code, out, errs := runBySSH(t, client, name+" x --force")
		if want := "bellwether: bellwether " + name + " works on the machine itself, not by SSH; run it there\n"; code != Usage || out != "" || errs != want {
			t.Errorf("%s: code %d, %q, %q", name, code, out, errs)
		}
	}
}

func TestCallsAreListedAndEndedBySSH(t *testing.T) {
	client := api.New(node(t, &admintest.Source{}))
	defer client.Close()
	for _, line := range []string{"call hangup --trunk acme", "webcall hangup --all", "call failures", "access show", "access list"} {
		if code, _, errs := runBySSH(t, client, line); code != OK {
			t.Errorf("%s: code %d, %q", line, code, errs)
		}
	}
}
