package checkup

import (
	"context"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/monitor/alarm"
)

// quorum reports a node that has to rejoin, and what a running one says about its voters.
func quorum(cfg *config.Config) (all []Finding) {
	if err := consensus.Superseded(filepath.Join(cfg.Node.DataDir, "raft")); err != nil {
		return []Finding{failure("quorum", err, "")}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	c := api.New(cfg.AdminSocket())
	defer c.Close()
	s, _ := c.Status(ctx) // the node need not be running
	for _, a := range s.Alarms {
		switch d, _ := alarm.Find(a.Code); d.Code {
		case alarm.SinglePointOfFailure.Code, alarm.ControllersWaiting.Code, alarm.NoQuorum.Code, alarm.NoLeader.Code:
			all = append(all, Finding{"quorum", Warning, a.Text, a.WhatToDo})
		}
	}
	return all
}
