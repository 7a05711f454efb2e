package transaction

import "bellwether/cscf/sipmsg"

// legParam marks the Via of a Target with Leg.
const legParam = "bw-leg"

// BeginsLeg reports whether a Via is that of a Target with Leg.
func BeginsLeg(via sipmsg.Via) bool { return via.Params.Has(legParam) }

// InLeg reports whether a message has such a Via.
func InLeg(m *sipmsg.Message) bool {
	for element := range m.Elements(sipmsg.ViaHeader) {
		if via, _ := sipmsg.ParseVia(element); BeginsLeg(via) {
			return true
		}
	}
	return false
}
