package setup

import (
	"errors"
	"fmt"
	"strings"

	"bellwether/appliance/trust/joining"
	"bellwether/tui/wizard"
)

// witness is the key of a pair's witness, and the first answer of that machine.
const witness = "witness"

const secretsText = "Note that " + joining.WitnessSecrets + "."

// isWitness reports whether this machine becomes a witness.
func isWitness(a wizard.Answers) bool {
	t, _ := joining.ParseToken(a[token])
	return a[cluster] == witness || t.Role == joining.Witness
}

// founders lists this machine and the other nodes of a new cluster, and then those of more.
func founders(a wizard.Answers, more string) ([]joining.Member, error) {
	return members(strings.TrimSuffix(a[name]+"="+a[address]+" "+a[nodes], " "+none) + " " + more)
}

// witnessQuestions offers a witness to a new cluster of two nodes.
func witnessQuestions(a wizard.Answers) []wizard.Question {
	if pair, _ := founders(a, ""); len(pair) != 2 {
		return nil
	}
	return []wizard.Question{{Key: witness, Title: "Witness", Text: []string{
		"Two machines fail over automatically only with a witness: a third voter without workers or a service address. It may be a small machine in another subnet.",
		secretsText, "", "Name the witness with its address, as in", "  w=198.51.100.3",
		"Enter none to do without: a crash may then need an operator. A witness can be added later.",
	}, Check: func(s string) error {
		all, err := founders(a, s)
		if err == nil && s != none && len(all) != 3 {
			return errors.New("a pair has one witness; name one machine, or write none")
		}
		return err
	}}}
}

// Invitations lists the machines that are to join a new cluster.
func Invitations(a wizard.Answers) (all []joining.Invitation) {
	list, _ := founders(a, a[witness])
	for i, m := range list {
		switch {
		case i == 2 && a[witness] != "":
			all = append(all, joining.Invitation{Node: m.Name, Role: joining.Witness})
		case i > 0:
			all = append(all, joining.Invitation{Node: m.Name})
		}
	}
	return all
}

func witnessReview(a wizard.Answers, n node) []string {
	return []string{fmt.Sprintf("Node %s at %s joins %s as a witness, administrator %s", n.name, n.own(), n.Domain, a[administrator]), secretsText, ""}
}
