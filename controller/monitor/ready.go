package monitor

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// Well returns nil while each group is served from one cluster state, and the probes of each service
// address and each trunk are answered. A witness has no part in that.
func (mon *Monitor) Well() error {
	if n, _ := mon.cfg.Controller.State().Node(mon.cfg.Node); n.Witness() {
		return nil
	}
	for _, a := range mon.alarms.current(time.Now()) {
		code, _, _ := strings.Cut(a.Code, ":")
		if a.Severity == alarm.Critical && (code == alarm.Unserved.Code || code == alarm.StateDiffers.Code) {
			return errors.New(a.Text)
		}
	}
	if doubts := mon.Doubts(time.Now()); len(doubts) > 0 {
		return errors.New(doubts[0].Text)
	}
	return nil
}

// Ready returns nil while this node answers at its own service addresses, or is a witness
// that has a leader.
func (mon *Monitor) Ready() error {
	own := mon.cfg.Node
	if n, _ := mon.cfg.Controller.State().Node(own); n.Witness() {
		if _, led := mon.cfg.Controller.Leader(); !led {
			return errors.New("this witness has no leader")
		}
		return nil
	}
	if worst := mon.cfg.Fitness.Report().Worst(); worst.Level == fitness.Failed {
		return errors.New(worst.Text)
	}
	err := mon.serves()
	if _, led := mon.cfg.Controller.Leader(); err != nil && !led {
		return errors.New(cmp.Or(mon.cfg.Controller.Standing().Text, "no quorum: this node has no leader, and does not answer at its service addresses"))
	}
	return err
}

// serves returns nil while this node holds its service addresses, and SIP is answered there.
func (mon *Monitor) serves() error {
	own := mon.cfg.Node
	if h := mon.cfg.Controller.State().Holder(own); h != own {
		return fmt.Errorf("node %s holds the service addresses of this node", h)
	}
	if why := mon.cfg.Addresses.Trouble(); why != "" {
		return errors.New(why)
	}
	return mon.answersItself()
}

// answersItself returns nil while this node's probes of its own service addresses are answered.
func (mon *Monitor) answersItself() error {
	if withoutSIPEntries(mon.cfg.Controller.State()) {
		return nil
	}
	for _, entry := range mon.cfg.Probes {
		if err := mon.reachability.failure(probeTarget{fitness.Port{At: entry}, mon.cfg.Node}); err != nil {
			return err
		}
	}
	return nil
}

// withoutSIPEntries reports whether the cluster has workers, and the fronts take SIP
// for none of them, as where it only carries web calls.
func withoutSIPEntries(st *state.State) bool {
	found := false
	for w := range st.Workers() {
		if found = true; w.Kind.Is(state.SIPEntry) {
			return false
		}
	}
	return found
}
