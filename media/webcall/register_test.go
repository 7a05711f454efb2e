package webcall

import (
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
)

func TestAChangeOfTheProxiesMakesThoseThatServeRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := newTwoProxies(t).st
		after, _ := before.Apply(2, []state.Command{{PutWorker: &state.Worker{ID: "w3", Kind: state.WebCall, Node: "n2"}}})
		change := time.Now().Add(time.Minute)
		current := func() *state.State {
			if time.Now().Before(change) {
				return before
			}
			return after
		}
		noticed := make(chan string, 8)
		for _, node := range []string{"n1", "without a group"} {
			go Config{Node: node}.watchProxies(t.Context(), current, func() { noticed <- node })
		}
		if time.Sleep(time.Minute + 2*takeoverPoll); len(noticed) != 1 || <-noticed != "n1" {
			t.Error("want one REGISTER, by n1")
		}
	})
}
