package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// An upgrade is kept in settings, which every version passes on.
const (
	installedSetting = "installed."      // and a node: the version that its next start runs
	upgradeSetting   = "upgrade"         // an upgradeLease
	refusedSetting   = "upgrade.refused" // the id of one, a line break, and why a node does not restart
)

// Installation is a node that is started again when it stops, from a file that may change.
type Installation interface {
	// Version is that of the file; "" where it is what runs, or not whole.
	Version(ctx context.Context) string
	// Check says why that version would not start here.
	Check(ctx context.Context) error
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

// refusedUpgrade says why a node did not restart for an upgrade, if one did not.
func refusedUpgrade(st *state.State, id string) (why string, refused bool) {
	v, _ := st.Setting(refusedSetting)
	return strings.CutPrefix(v, id+"\n")
}

// installed is the version that waits at a node, "" if none does.
func installed(st *state.State, n state.Node) string {
	if v, _ := st.Setting(installedSetting + n.Name); v != n.Version {
		return v
	}
	return ""
}

var upgrades = errand[api.Upgrade, struct{}]{path: "/v1/upgrade", do: (*Backend).leaseUpgrade}

func (s *Backend) Upgrade(ctx context.Context, u api.Upgrade) error {
	if u.ID == "" || len(u.ID) > 64 {
		return api.Errorf(api.Invalid, "an upgrade needs an id of 1 to 64 bytes").Advise("use 'bellwether cluster upgrade'")
	}
	_, err := upgrades.ask(ctx, s, u, func(api.PlanProgress) {})
	return err
}

// leaseUpgrade runs on the leader.
func (s *Backend) leaseUpgrade(ctx context.Context, who string, u api.Upgrade, _ func(api.PlanProgress)) (none struct{}, err error) {
	s.leasing.Lock()
	defer s.leasing.Unlock()
	st := s.cfg.Controller.State()
	held := upgrading(st)
	if held.ID != "" && held.ID != u.ID {
		return none, api.Errorf(api.Conflict, "%s is upgrading the cluster", held.By).Advise("wait for it to finish; an interrupted upgrade expires within 15 s")
	}
	if why, refused := refusedUpgrade(st, u.ID); refused && !u.End {
		return none, api.Errorf(api.Conflict, "the node keeps running unchanged: %s", why).Advise("fix that, then upgrade again")
	}
	if n, _ := st.Node(u.Restart); u.Restart != held.Restart && installed(st, n) != "" {
		if err := s.audit(ctx, who, "cluster upgrade", n.Name, n.Version+" to "+installed(st, n), "begun"); err != nil {
			return none, err
		}
	}
	var value []byte
	if !u.End {
		value, _ = json.Marshal(upgradeLease{u, who, time.Now().Add(api.UpgradeLease)}) // cannot fail
	}
	return none, s.commit(ctx, state.Command{Set: &state.Set{Name: upgradeSetting, Value: string(value)}})
}

// FollowInstallation tells the cluster what is installed here, and restarts the node when
// it is its turn, until ctx ends.
func (s *Backend) FollowInstallation(ctx context.Context, in Installation) {
	name := s.cfg.Node
	tell := func(setting, value string) {
		_ = s.commit(ctx, state.Command{Set: &state.Set{Name: setting, Value: value}}) // else in a second
	}
	for tick := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		version, st := in.Version(ctx), s.cfg.Controller.State()
		lease := upgrading(st)
		_, refused := refusedUpgrade(st, lease.ID)
		switch told, _ := st.Setting(installedSetting + name); {
		case !st.Membership().Admits(name): // a removal has cleared the setting
		case version != told:
			tell(installedSetting+name, version)
		case version != "" && lease.Restart == name && !refused:
			if stops, err := s.restart(ctx, in, version); err != nil {
				s.cfg.Log.Error("restart for an upgrade", "err", err)
				tell(refusedSetting, fmt.Sprintf("%s\n%.500v", lease.ID, err))
			} else if stops {
				return
			}
		}
	}
}

// restart has the node stop, if it would come back, has a backup, and can still be spared then.
func (s *Backend) restart(ctx context.Context, in Installation, version string) (stops bool, err error) {
	if err = in.Check(ctx); err == nil {
		err = s.cfg.BackUp(ctx, "upgrade")
	}
	if err != nil || upgrading(s.cfg.Controller.State()).Restart != s.cfg.Node {
		return false, err
	}
	s.cfg.Log.Info("restarting for an upgrade", "from", s.cfg.Version, "to", version)
	return true, in.Restart()
}
