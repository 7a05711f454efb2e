package workerproc

import "bellwether/controller/state"

// Reporting tells whether a voicemail group runs here, or in a worker process that a front hears.
func (c core) Reporting(g state.GroupID) bool {
	return c.e.p.engine(g) != nil || c.e.p.tables.hasReport(g)
}
