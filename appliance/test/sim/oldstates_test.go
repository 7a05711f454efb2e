//go:build !race || soak

package sim

import (
	"runtime"
	"sync"
	"testing"
	"time"
	"weak"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// notingHost notes each state that a role reads, without keeping it.
type notingHost struct {
	role.Host
	given *sync.Map
}

func (h notingHost) State() *state.State {
	st := h.Host.State()
	h.given.Store(weak.Make(st), true)
	return st
}

// A worker process that changes its front may load a snapshot, which shares no memory with the
// states before. So an old state that a role keeps can cost as much as the present one.
func TestNoRoleKeepsAnOldState(t *testing.T) {
	simulateEveryKind(t, func(c *cluster, _ func(*node) role.Cluster) {
		var given sync.Map // weak.Pointer[state.State]
		edit := c.editKind
		for _, n := range c.all {
			n.powerOff()
		}
		c.editKind = func(n *node, k *role.Kind) {
			edit(n, k)
			start := k.Start
			k.Start = func(env role.Env) (role.Role, error) {
				env.Host = notingHost{env.Host, &given}
				return start(env)
			}
		}
		for _, n := range c.all {
			n.boot()
		}
		c.await("the cluster has started", c.healthy)
		time.Sleep(3 * time.Second)
		old := c.all[0].busy.env.Load().State().Index()
		c.set(state.ClassSetting, state.ClassNational)
		time.Sleep(10 * time.Second)

		runtime.GC()
		seen := 0
		for pointer := range given.Range {
			seen++
			if st := pointer.(weak.Pointer[state.State]).Value(); st != nil && st.Index() <= old {
				c.t.Errorf("the state of index %d is still kept", st.Index())
			}
		}
		if seen == 0 {
			c.t.Error("no role has read the state")
		}
	})
}
