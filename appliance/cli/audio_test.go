package cli

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestRelayedCallsAndTheirRecordsHaveTheirAudio(t *testing.T) {
	src := cluster()
	src.Records = []api.CallRecord{{CallID: "c", Start: at(5), LossPercent: 2.5, JitterMS: 12, NoSoundFrom: "callee", TrunkIn: "pbx", TrunkOut: "acme"}}
	src.CallList = []api.Call{{CallID: "c", Audio: src.Records[0].Audio()}}
	socket := node(t, src)
	table := []string{"LOSS  JITTER  MOS  NO SOUND FROM", "2.5%  12ms    -    callee"}
	for command, wanted := range map[string][]string{
		"call list": table, "cdr list": append(table, "pbx > acme"), "cdr list --csv": {",mos,no_sound_from", ",2.50,12.00,,callee,pbx,acme"},
	} {
		r := run(t, Hooks{}, "", append(strings.Fields(command), "--socket", socket)...)
		for _, want := range wanted {
			if !strings.Contains(r.out, want) {
				t.Errorf("%s: no %q in\n%s", command, want, r.out)
			}
		}
	}
}
