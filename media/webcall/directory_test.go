package webcall

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/webcall/agents"
)

type fixedHost struct {
	role.Host
	st *state.State
}

func (h fixedHost) State() *state.State { return h.st }

func TestASuccessorKnowsThatAQueueAnswersFirst(t *testing.T) {
	const queue = "sip:600@pbx.test"
	store := ha.Memory()
	defer func() { _ = store.Close() }()
	serve := func() *group {
		r, err := Kind(func() Config { return Config{} }).Start(role.Env{
			Host: fixedHost{st: newTwoProxies(t, state.NewAgentGroup("sales", queue)).st}, Store: store, Serving: func() bool { return false },
			Do: func(_ string, fn func(*transaction.Layer, error)) { fn(nil, nil) },
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.Stop)
		return r.(*group)
	}
	serve().learn(agents.Entry{Agent: queue, AnswersFirst: true})
	if s := (&session{group: serve()}); !s.AnswersFirst(queue) {
		t.Error("the queue is forgotten")
	}
}
