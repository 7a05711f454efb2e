package reach

import (
	"slices"
	"testing"

	"bellwether/controller/state"
)

func TestARemovedAgentNeverBecomesAnOutsideNumber(t *testing.T) {
	store := func(st *state.State, g state.AgentGroup) *state.State {
		put, err := g.Put(Call{State: st, Domain: "x"}.InternalAgents(g, true)...)
		if err != nil {
			t.Fatal(err)
		}
		return applied(t, st, put)
	}
	for _, number := range []string{"40022", "0301234567", "+49301234567", "115", "90301234567", "701"} {
		agent, others := uriOf(number, "x"), []string{"sip:01711234567@x", "sip:50000@x", uriOf(number, "pbx.test")}
		g := state.NewAgentGroup("sales", append([]string{agent}, others...)...)
		g.Voicemail = agent
		st := store(berlin(t, subscriber("u", agent)), g)
		if got, _ := (Call{State: st, Domain: "x"}).AgentGroup("sales"); !slices.Equal(got.Agents, g.Agents) || got.Voicemail != agent {
			t.Errorf("while %s exists, the group is %+v", number, got)
		}
		st = store(applied(t, st, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "u"}}), g)
		if got, _ := (Call{State: st, Domain: "x"}).AgentGroup("sales"); !slices.Equal(got.Agents, others) || got.Voicemail != "" {
			t.Errorf("without %s, the group is %+v", number, got)
		}
	}
}
