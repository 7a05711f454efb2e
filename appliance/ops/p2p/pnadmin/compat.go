package pnadmin

import "bellwether/controller/api"

// unsentAlarms returns the alarms of the PNs of 0.2.0, which send none.
func unsentAlarms(reports map[string]report) (all []api.Alarm) {
	for _, r := range reports {
		if !r.Sends {
			all = append(all, r.Alarms...)
		}
	}
	return all
}
