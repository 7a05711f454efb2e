package p2p

import "bellwether/cscf/pn"

// The retention of call records in a standalone ring, in days, as in a cluster.
const defaultKeepDays, maxKeepDays = 30, 3650

func (s Settings) keepDays() int {
	if s.CDRKeepDays == nil {
		return defaultKeepDays
	}
	return *s.CDRKeepDays
}

// withCalls has a PN queue its call records in calls, for the cluster or for its own files.
func (n Node) withCalls(cfg *pn.Config, s Settings, calls *pn.Calls) {
	if s.Ring.Cluster {
		cfg.Calls = calls
		return
	}
	if cfg.Records = (pn.Records{Dir: n.Dir, KeepDays: s.keepDays()}); cfg.Records.KeepDays > 0 {
		cfg.Records.Queue = calls
	}
}
