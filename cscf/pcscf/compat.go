package pcscf

import "bellwether/cscf/sipmsg"

// fitSchema is the first whose workers can go on with a call whose INVITE was shortened.
const fitSchema = 5

// fit returns transaction.Target.Fit for a request: nil while a successor may be of 0.2.0.
func (c *CSCF) fit(m *sipmsg.Message) func([]string) []string {
	if m.Method() != "INVITE" || c.core.State().Schema() < fitSchema {
		return nil
	}
	return c.packRoutes
}

// fromSchema is the first whose P-CSCFs know the note of home.RecordFrom.
const fromSchema = 5

func (c *CSCF) correctsFrom() bool { return c.core.State().Schema() >= fromSchema }
