package consensus

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

var subscriberWithShortHA1 = state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
	IMPI: "1001@example.org", Identities: []state.Identity{{URI: "sip:1001@example.org"}},
	ShortHA1: state.HA1{"MD5": strings.Repeat("0a", 16)},
}}}}

func TestTheSchemaIsRaisedAfterTheLastUpgrade(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newMixedCluster(t, map[string]int{})
		c.lead("n1")
		c.restart("n3", unreportedVersion)
		n1 := c.running["n1"]
		ctx, cancel := context.WithCancel(t.Context())
		finished := make(chan struct{})
		go func() {
			defer close(finished)
			n1.FinishUpgrade(ctx, Leadership{})
		}()
		defer func() { cancel(); <-finished }()

		if err := n1.RaiseSchema(c.ctx(), state.Version); !errors.Is(err, ErrUpgradePending) {
			t.Errorf("RaiseSchema beside an older controller: got %v, want ErrUpgradePending", err)
		}
		if _, err := n1.Propose(c.ctx(), subscriberWithShortHA1); !errors.Is(err, ErrUpgradePending) {
			t.Errorf("a short hash beside an older controller: got %v, want ErrUpgradePending", err)
		}
		if got := n1.State().Schema(); got != unreportedVersion {
			t.Fatalf("got schema %d beside an older controller, want %d", got, unreportedVersion)
		}

		c.restart("n3", state.Version)
		for _, m := range c.running {
			c.await(m, func(s *state.State) bool { return s.Schema() == state.Version })
		}
		c.kill("n3")
		c.propose(c.running["n2"], subscriberWithShortHA1) // a controller that is down holds up nothing
	})
}

func TestAnOlderControllerWithAnEmptyLogStaysOut(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newMixedCluster(t, map[string]int{"n1": state.Version, "n2": state.Version, "n3": state.Version})
		c.propose(c.lead("n1"), subscriberWithShortHA1)
		c.propose(c.leader(), state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		for _, m := range c.running {
			c.await(m, func(s *state.State) bool { return s.Schema() == state.Version })
		}
		reinstall := func(version int) *member {
			c.kill("n3")
			if err := os.RemoveAll(filepath.Join(c.dir, "n3")); err != nil {
				t.Fatal(err)
			}
			c.versions["n3"] = version
			return c.start("n3")
		}

		older := reinstall(unreportedVersion)
		eventually.True(t, pollTimeout, "the older controller stays out", func() bool {
			err := older.comeBack([]foundingMsg{{Leader: c.leader().cfg.Node, History: c.leader().history()}})
			if err == nil {
				t.Fatal("the older controller was let in")
			}
			if c.leader().cfg.Mesh.Refused()["n3"] != "" { // a last poll has met it
				err = c.leader().checkRejoin(c.ctx(), "n3")
			}
			return err != nil && strings.Contains(err.Error(), "n3 has schema 2, the cluster has schema 6; install the version of the other nodes on n3")
		})

		c.await(reinstall(state.Version), func(s *state.State) bool { return s.SubscriberCount() == 1 })
	})
}
