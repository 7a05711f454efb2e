package checkup

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/supervisor"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/monitor/alarm"
)

// standing returns what the node says of itself, and the findings about its place in the
// cluster. One that is merely stopped has neither.
func standing(cfg *config.Config) (api.Status, []Finding) {
	if !listens(cfg.AdminSocket()) {
		return api.Status{}, refused(cfg.Node.DataDir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	s, err := c.Status(ctx)
	if err != nil {
		return s, []Finding{{"front", Failed, "the node is started, but does not answer", "wait while it starts; otherwise see 'journalctl -u bellwether', and restart it"}}
	}
	return s, quorum(s, identity.Begun(cfg.Node.DataDir))
}

// refused reports a stopped node that its cluster has refused.
func refused(dataDir string) []Finding {
	if err := consensus.Superseded(filepath.Join(dataDir, "raft")); err != nil {
		return []Finding{failure("quorum", err, "")}
	}
	why := identity.Refusal(dataDir)
	if why == "" {
		return nil
	}
	f := failure("cluster", fmt.Errorf("the node has exited with code %d: %s", supervisor.UnfitCode, why), "run 'sudo bellwether recover'")
	f.Do += "; then start the node"
	return []Finding{f}
}

// quorum reports what a running node says about its voters. A new cluster may still wait for them.
func quorum(s api.Status, begun bool) (all []Finding) {
	for _, a := range s.Alarms {
		f := Finding{"quorum", Warning, a.Text, a.WhatToDo}
		switch d, _ := alarm.Find(a.Code); d.Code {
		case alarm.SinglePointOfFailure.Code:
		case alarm.StateDiffers.Code:
			f.Result = Failed
		case alarm.NoQuorum.Code, alarm.NoLeader.Code,
			alarm.ControllersWaiting.Code, alarm.ControllersDiffer.Code, alarm.ControllersReturning.Code, alarm.ControllersRemoved.Code:
			if begun && !s.Quorum {
				f.Result = Failed
			}
		default:
			continue
		}
		all = append(all, f)
	}
	return all
}
