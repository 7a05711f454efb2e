package pnadmin

import (
	"context"
	"maps"

	"bellwether/controller/api"
	"bellwether/controller/monitor"
)

// withPhones returns for each PN whether it has phones. One that is down has none.
func withPhones(pns []api.PN, reports map[string]report) map[string]bool {
	all := map[string]bool{}
	for _, m := range pns {
		r, answered := reports[m.Address]
		all[m.Address] = answered && !r.NoPhones
	}
	return all
}

// accessAlarms names each PN whose phones cannot reach the emergency services.
func (s *Source) accessAlarms(phones map[string]bool, others []api.Alarm) []api.Alarm {
	st, sites := s.pn.Directory.DialPlan()
	n := s.pn.Directory.Network(sites)
	n.PNs = phones
	return monitor.AccessAlarms(n.Routes(st), sites, others)
}

// members is that of trunking.Ring.
func (s *Source) members(ctx context.Context) map[string]bool {
	s.survey.status(ctx) // renews phones
	all := map[string]bool{}
	if phones := s.phones.Load(); phones != nil {
		maps.Copy(all, *phones)
	}
	all[s.cfg.Self] = true // whoever sets up a branch is warned before its first phone registers
	return all
}

// phonesOf is that of trunking.Ring.
func (s *Source) phonesOf(ctx context.Context, identity string) (pns []string) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	u, _ := s.pn.Directory.User(ctx, identity) // without an answer, no phone is known
	for _, phone := range u.Phones {
		pns = append(pns, string(phone.PN))
	}
	return pns
}
