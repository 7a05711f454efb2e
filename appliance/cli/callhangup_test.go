package cli

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestCallHangUp(t *testing.T) {
	src := cluster()
	src.CallList = []api.Call{{CallID: "one", From: "sip:alice@example.test"}, {CallID: "sos", From: "sip:alice@example.test", To: "sip:112@example.test"}}
	command := []string{"call", "hangup", "--socket", node(t, src)}
	for args, want := range map[string]string{
		"one": "ended calls: 1\n", "sos --force": "ended calls: 1\n", "--user alice": "ended calls: 1; emergency calls go on: sos\n",
	} {
		run(t, Hooks{}, "", append(command, strings.Fields(args)...)...).is(t, want, "", OK)
	}
	for _, args := range []string{"", "one two", "one --user alice", "--user alice --trunk acme", "--user alice --force"} {
		run(t, Hooks{}, "", append(command, strings.Fields(args)...)...).
			is(t, "", "bellwether: bellwether call hangup takes one of a Call-ID, --user and --trunk, and --force only with a Call-ID\n", Usage)
	}
}
