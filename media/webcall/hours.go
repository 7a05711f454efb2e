package webcall

import (
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/hours"
)

// openings has the next opening of each schedule, as of one minute. Without it each page
// view would read a time zone's file.
var openings struct {
	sync.Mutex
	minute time.Time
	next   map[[3]string]time.Time
}

// closedUntil reports whether a group is outside its opening hours, and then when it opens:
// the zero time for never.
func closedUntil(g state.AgentGroup, now time.Time) (opens time.Time, closed bool) {
	key, minute := [3]string{g.Hours, g.Timezone, g.ClosedDays}, now.Truncate(time.Minute)
	openings.Lock()
	defer openings.Unlock()
	if !openings.minute.Equal(minute) {
		openings.minute, openings.next = minute, map[[3]string]time.Time{}
	}
	opens, known := openings.next[key]
	if !known {
		schedule, _ := hours.Parse(g.Hours, g.Timezone, g.ClosedDays) // hours that this node cannot read turn nobody away
		opens = schedule.Next(minute)
		openings.next[key] = opens
	}
	return opens, !opens.Equal(minute)
}
