package p2p

import (
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/calls"
)

// The retention of call records in a standalone ring, in days, as in a cluster.
const defaultKeepDays, maxKeepDays = 30, 3650

func (s Settings) keepDays() int {
	if s.CDRKeepDays == nil {
		return defaultKeepDays
	}
	return *s.CDRKeepDays
}

// withCalls has a PN queue its call records, for the cluster or for its own files.
func (n Node) withCalls(cfg *pn.Config, s Settings, queue *calls.Queue) {
	if !s.Ring.Cluster {
		cfg.Records.Dir, cfg.Records.KeepDays = n.Dir, s.keepDays()
	}
	if s.Ring.Cluster || s.keepDays() > 0 {
		cfg.Records.Queue = queue
	}
}
