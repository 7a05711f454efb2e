package front

import (
	"time"

	"bellwether/controller/machine"
)

// millis is UnixMilli, unaffected by steps of the clock, so that none ends a flow or a connection.
func millis(t time.Time) int64 { return machine.Unstepped(t).UnixMilli() }

// fromMillis is the inverse of millis.
func fromMillis(ms int64, now time.Time) time.Time {
	return now.Add(time.UnixMilli(ms).Sub(machine.Unstepped(now)))
}
