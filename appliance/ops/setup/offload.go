package setup

import "bellwether/tui/wizard"

// offload is the key of the answer that enables offloadUnit.
const offload, offloadUnit = "offload", "bellwether-offload.socket"

func offloadQuestion() wizard.Question {
	return wizard.Question{Key: offload, Title: "Media offload", Default: "no", Text: []string{
		"May the kernel forward relayed audio? That takes far less CPU, but the packets of established calls then bypass this machine's firewall and NAT rules.",
	}, Choices: []wizard.Choice{
		{Value: "no", Means: "the node forwards it, which is enough for hundreds of calls"},
		{Value: "yes", Means: "enable " + offloadUnit},
	}}
}

// permitUnits enables the sockets of the helpers that the answers ask for. undo takes that back.
func permitUnits(a wizard.Answers) (undo func(), err error) {
	var enabled []string
	undo = func() {
		for _, unit := range enabled {
			_ = run("systemctl", "disable", "--now", unit) // the setup has failed already
		}
	}
	for unit, wanted := range map[string]bool{espUnit: IsMobile(a), offloadUnit: a[offload] == "yes"} {
		if err == nil && wanted && run("systemctl", "is-enabled", unit) != nil {
			enabled, err = append(enabled, unit), run("systemctl", "enable", "--now", unit)
		}
	}
	if err == nil && a[offload] == "no" && run("systemctl", "is-enabled", offloadUnit) == nil {
		err = run("systemctl", "disable", "--now", offloadUnit) // of an earlier setup
	}
	return undo, err
}
