package pnadmin

import (
	"time"

	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/api"
)

// certificateAlarms watches the certificate for phones, and those of the PN's own trunks.
func (s *Source) certificateAlarms(now time.Time) []api.Alarm {
	self := s.cfg.Self
	all := []sipcert.Watched{{
		Certificate: s.pn.Certificate(), Subject: self, Name: "the certificate for SIP over TLS of PN " + self,
		Replace: "replace the files of its certificate and key, and restart PN " + self,
	}}
	plan, sites := s.pn.Directory.DialPlan()
	for _, t := range plan.Trunks() {
		if sites.Trunks[t.Name].PN == self {
			all = append(all, sipcert.OfTrunk(t)...)
		}
	}
	return sipcert.Alarms(self, now, all...)
}
