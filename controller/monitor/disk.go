package monitor

import (
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/monitor/alarm"
)

const (
	whileNeeded = "new users, subscriber changes and voice messages are refused; registered phones and emergency calls work, but this node is no standby for another"
	whileSpared = "its groups fail over; one without a standby in sync goes on, but refuses voice messages"
)

func diskLow(node, usage string) api.Alarm {
	return alarm.DiskLow.Alarm(node, node, fmt.Sprintf("the disk of node %s is nearly full (%s)", node, usage))
}

func diskFull(node, usage, effect string) api.Alarm {
	return alarm.DiskFull.Alarm(node, node, fmt.Sprintf("the disk of node %s is full (%s): %s", node, usage, effect))
}

// controllerDiskAlarms returns the alarm of this controller's disk, if it has one.
func controllerDiskAlarms(node string, s consensus.Space) []api.Alarm {
	switch {
	case s.Needed:
		return []api.Alarm{diskFull(node, s.Usage.String(), whileNeeded)}
	case s.Level == diskspace.Full:
		return []api.Alarm{diskFull(node, s.Usage.String(), whileSpared)}
	case s.Level == diskspace.Low:
		return []api.Alarm{diskLow(node, s.Usage.String())}
	}
	return nil
}

// withJournalDiskAlarms adds what worker processes report to the alarms of the controllers'
// disks, so that a node has one of them, the worst.
func withJournalDiskAlarms(all []api.Alarm, reports map[string]rpc.LoadMsg) []api.Alarm {
	for node, r := range reports {
		if r.DiskFull == "" && r.DiskLow == "" {
			continue
		}
		low, full := diskLow(node, r.DiskLow), diskFull(node, r.DiskFull, whileSpared)
		isLow := func(a api.Alarm) bool { return a.Code == low.Code }
		switch {
		case slices.ContainsFunc(all, func(a api.Alarm) bool { return a.Code == full.Code }):
		case r.DiskFull != "":
			all = append(slices.DeleteFunc(all, isLow), full)
		case !slices.ContainsFunc(all, isLow):
			all = append(all, low)
		}
	}
	return all
}
