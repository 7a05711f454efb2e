//go:build !race || soak

package sim

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/ops/configfile"
	"bellwether/appliance/test/sim/roundtrip"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// The configurations are applied at a follower, whose state is behind the leader's.
//
//test:soak -short
func TestAConfigurationFileCarriesAllThatCommandsSet(t *testing.T) {
	seed, count := soak.Seed(t), roundtrip.Count()
	for i, nodes := range []int{1, 1, 1, 3} {
		t.Run(fmt.Sprintf("%d,nodes=%d", i, nodes), func(t *testing.T) {
			t.Parallel()
			inBubble(t, func(t *testing.T, story *story) {
				c := newCluster(t, setup{seed, nodes, methods[0]}, story)
				c.boot()
				st, err := c.all[0].admin.Status(t.Context())
				c.must(err)
				n := c.all[max(0, slices.IndexFunc(c.all, func(n *node) bool { return n.cfg.Node.Name != st.Leader }))]
				roundtrip.Run(t, n.admin, seed+uint64(i), count)
				roundtrip.Edit(t, n.admin, seed+uint64(i), 2*count)
			})
		})
	}
}

func TestTheExampleOfAnOfficeApplies(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{soak.Seed(t), 3, methods[0]}, story)
		c.boot()
		roundtrip.Office(t, c.all[0].admin)
	})
}

func TestOnlyAValueThatChangesIsChecked(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{1, 1, methods[0]}, story)
		c.boot()
		roundtrip.Doubts(t, c.all[0].admin)
	})
}

// applyText plans and applies a file at a node.
func (n *node) applyText(text string, progress func(api.ConfigProgress)) error {
	file, err := configfile.Parse("file", []byte(text))
	n.c.must(err)
	r := api.ConfigRequest{Config: file.Config}
	p, err := n.admin.PlanConfig(n.c.t.Context(), r)
	if r.Basis = p.Basis; err != nil || len(p.Problems) > 0 {
		n.c.t.Fatal(err, p.Problems)
	}
	_, err = n.admin.ApplyConfig(n.c.t.Context(), r, progress)
	return err
}

func TestARollbackLeavesATrunkItsNewPassword(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{1, 1, methods[0]}, story)
		c.boot()
		roundtrip.NewPassword(t, c.all[0].admin)
	})
}

func TestAFileGivesARemovedUsersNumberAway(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{1, 1, methods[0]}, story)
		c.boot()
		roundtrip.GiveAway(t, c.all[0].admin, soak.Seed(t), 3*roundtrip.Count())
	})
}

func TestOneNodeAtATimeAppliesAConfiguration(t *testing.T) {
	inBubble(t, func(t *testing.T, story *story) {
		c := newCluster(t, setup{1, 3, methods[0]}, story)
		c.boot()
		errs := make([]error, 2)
		var both sync.WaitGroup
		for i := range errs {
			both.Go(func() {
				text := "users:\n"
				for user := range 20 {
					text += fmt.Sprintf("  %d: {max-calls: %d}\n", 21+user, 3+i)
				}
				errs[i] = c.all[i].applyText(text, func(api.ConfigProgress) {})
			})
		}
		both.Wait()
		done := slices.Index(errs, nil)
		if done < 0 || errs[1-done] == nil {
			t.Fatalf("the applies end with %v", errs)
		}
		all, err := c.all[done].admin.Config(t.Context(), false)
		if err != nil || len(all.Users) != 20 || slices.ContainsFunc(all.Users, func(u api.ConfigUser) bool { return u.MaxCalls != fmt.Sprint(3+done) }) {
			t.Errorf("the users are %+v, %v", all.Users, err)
		}
		time.Sleep(time.Second)
		if _, err := c.all[1-done].admin.PlanConfig(t.Context(), api.ConfigRequest{Rollback: true}); err == nil || !strings.Contains(err.Error(), "applied at node "+c.all[done].cfg.Node.Name) {
			t.Errorf("a rollback at the other node gets %v", err)
		}
		c.must(c.all[1-done].applyText("users: {21: {identities: 52, class: premium, dnd: on}, 52: {identities: 21}}", func(api.ConfigProgress) {}))
		all, err = c.all[1-done].admin.Config(t.Context(), false)
		if u := all.Users[0]; err != nil || u.Class != "premium" || u.DND != api.On {
			t.Errorf("a user whose IMPI spells another's identity is %+v, %v", u, err)
		}
	})
}
