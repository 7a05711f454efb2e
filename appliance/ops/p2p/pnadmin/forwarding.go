package pnadmin

import (
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// forwardingAlarms names an ordinary node that forwards only because it did so before its upgrade.
func (s *Source) forwardingAlarms() []api.Alarm {
	if s.cfg.MayForward || !s.pn.Peers.Ring.Links().Forwards {
		return nil
	}
	return []api.Alarm{alarm.OrdinaryForwards.Alarm(s.cfg.Self, s.cfg.Self, "the ordinary node "+s.cfg.Self+" forwards between other PNs without having been allowed to")}
}
