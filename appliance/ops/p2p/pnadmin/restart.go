package pnadmin

import (
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// restartShownFor is how long the alarm about a restart lasts, as in a cluster.
const restartShownFor = 10 * time.Minute

// restartAlarms tell that this process replaces one that hung or crashed.
func (s *Source) restartAlarms(now time.Time) []api.Alarm {
	if s.cfg.LastExit == "" || now.Sub(s.began) >= restartShownFor {
		return nil
	}
	text := fmt.Sprintf("the process of PN %s exited (%s) at %s", s.cfg.Self, s.cfg.LastExit, s.began.UTC().Format(time.DateTime))
	return []api.Alarm{alarm.ChildCrashed.Alarm("pn", s.cfg.Self, text)}
}
