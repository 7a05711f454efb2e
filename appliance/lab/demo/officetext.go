package demo

import (
	"encoding/json"
	"fmt"
	"strings"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/provisioning"
)

// destination is something to dial in the office.
type destination struct {
	Number string `json:"number"`
	Is     string `json:"is"`
	short  string // for the line of a screen
}

var destinations = []destination{
	{"50", "the menu: 1 is sales, 9 takes a message, or dial an extension", "menu"},
	{"60", "the sales group: a colleague answers with a tone", "sales"},
	{absent, fmt.Sprintf("a colleague who does not answer: the mailbox does after %d s", absentRing), "no answer"},
	{"*97", "your own mailbox; *97" + newcomer + " leaves a message there", "mailbox"},
	{"70", "the conference room", "room"},
	{"0301234567", "an outside number: the demo's provider returns your audio", "echo"},
}

// printInstructions says what to enter in a softphone, and what to dial.
func printInstructions(o Options, c *localcluster.Cluster, a provisioning.Account) error {
	if o.JSON {
		return json.NewEncoder(o.Out).Encode(struct {
			provisioning.Account
			Dial []destination `json:"dial"`
		}{a, destinations})
	}
	text := fmt.Sprintf(`
Enter this in a softphone on this machine:
  User      %[1]s
  Password  %[2]s
  Server    %[3]s, also as the outbound proxy; UDP, without STUN
For baresip, that is this line in ~/.baresip/accounts:
  <sip:%[1]s@%[3]s>;auth_pass=%[2]s;outbound="sip:%[3]s"
Start it as 'baresip -n %[3]s', or its audio and keys are not heard.

Then dial:
`, a.User, a.Password, a.Servers[0])
	for _, d := range destinations {
		text += fmt.Sprintf("  %-10s %s\n", d.Number, d.Is)
	}
	if o.Screen == nil {
		text += fmt.Sprintf("\nFor commands in another shell: export BELLWETHER_CONFIG=%s\nCtrl+C ends the demo.\n", c.Nodes[0].ConfigFile())
	}
	_, err := fmt.Fprint(o.Out, text)
	return err
}

// briefInstructions says the same in three lines of a screen of 80 columns.
func briefInstructions(a provisioning.Account) string {
	var dial []string
	for _, d := range destinations {
		dial = append(dial, d.Number+" "+d.short)
	}
	return fmt.Sprintf("Softphone: user %s, password %s, server and proxy %[3]s\n"+
		"It must run on this machine; start baresip as 'baresip -n %[3]s'\nDial %s", a.User, a.Password, a.Servers[0], strings.Join(dial, ", "))
}
