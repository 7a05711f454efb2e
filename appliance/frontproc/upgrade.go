package frontproc

import (
	"context"
	"encoding/json"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// An upgrade is kept in settings, which every version passes on.
const (
	installedSetting = "installed." // and a node: the version that its next start runs
	upgradeSetting   = "upgrade"    // an upgradeLease
)

// Installation is a node that is started again when it stops, from a file that may change.
type Installation interface {
	// Version is that of the file; "" where it is what runs, or not whole.
	Version(ctx context.Context) string
	// Restart has the node hand everything over and stop.
	Restart() error
}

type upgradeLease struct {
	api.Upgrade
	By    string    `json:"by"`
	Until time.Time `json:"until"`
}

// upgrading is the lease, the zero value if nobody has it.
func upgrading(st *state.State) (l upgradeLease) {
	v, _ := st.Setting(upgradeSetting)
	if json.Unmarshal([]byte(v), &l) != nil || time.Until(l.Until) < 0 || time.Until(l.Until) > 2*api.UpgradeLease {
		return upgradeLease{}
	}
	return l
}

// installed is the version that waits at a node, "" if none does.
func installed(st *state.State, n state.Node) string {
	if v, _ := st.Setting(installedSetting + n.Name); v != n.Version {
		return v
	}
	return ""
}

var upgrades = errand[api.Upgrade, struct{}]{path: "/v1/upgrade", do: (*Process).leaseUpgrade}

func (s source) Upgrade(ctx context.Context, u api.Upgrade) error {
	if u.ID == "" || len(u.ID) > 64 {
		return api.Errorf(api.Invalid, "an upgrade needs an id of 1 to 64 bytes").Advise("use 'bellwether cluster upgrade'")
	}
	_, err := upgrades.ask(ctx, s.p, u, func(api.PlanProgress) {})
	return err
}

// leaseUpgrade runs on the leader.
func (p *Process) leaseUpgrade(ctx context.Context, who string, u api.Upgrade, _ func(api.PlanProgress)) (none struct{}, err error) {
	p.leasing.Lock()
	defer p.leasing.Unlock()
	st := p.ctl.State()
	held := upgrading(st)
	if held.ID != "" && held.ID != u.ID {
		return none, api.Errorf(api.Conflict, "%s is upgrading the cluster", held.By).Advise("wait for that; one that was broken off ends within 15 s")
	}
	if n, _ := st.Node(u.Restart); u.Restart != held.Restart && installed(st, n) != "" {
		if err := p.audit(ctx, who, "cluster upgrade", n.Name, n.Version+" to "+installed(st, n), "begun"); err != nil {
			return none, err
		}
	}
	var value []byte
	if !u.End {
		value, _ = json.Marshal(upgradeLease{u, who, time.Now().Add(api.UpgradeLease)}) // cannot fail
	}
	return none, source{p}.commit(ctx, state.Command{Set: &state.Set{Name: upgradeSetting, Value: string(value)}})
}

// followInstallation tells the cluster what is installed here, and restarts the node when
// it is its turn, until ctx ends.
func (p *Process) followInstallation(ctx context.Context, in Installation) {
	name := p.cfg.Node.Name
	for tick := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		version := in.Version(ctx)
		switch told, _ := p.ctl.State().Setting(installedSetting + name); {
		case version != told:
			_ = source{p}.commit(ctx, state.Command{Set: &state.Set{Name: installedSetting + name, Value: version}}) // else in a second
		case version == "" || upgrading(p.ctl.State()).Restart != name:
		case p.backUp("upgrade") == nil && upgrading(p.ctl.State()).Restart == name:
			p.log.Info("this node restarts for an upgrade", "from", p.version, "to", version)
			err := in.Restart()
			if err == nil {
				return
			}
			p.log.Error("restart the node", "err", err)
		}
	}
}
