package state

import (
	"slices"
	"strings"
)

// Services are kinds of what users ask for. An I-CSCF may be limited to some: it
// keeps nothing, so each request can go to another one. The P- and the S-CSCF of a
// user hold his registration, and with it everything that he does.
type Services uint8

// The services. None of them stands for all.
const (
	Registrations Services = 1 << iota
	Calls                  // INVITE, and what no other service is for
	Messages               // MESSAGE
	Subscriptions          // SUBSCRIBE, PUBLISH, NOTIFY

	allServices = 1<<iota - 1
)

// ServiceNames are the names of the services, in their order.
var ServiceNames = []string{"register", "call", "message", "subscribe"}

// ServicesOf returns the services with these names; others are left out.
func ServicesOf(names ...string) (s Services) {
	for i, name := range ServiceNames {
		if slices.Contains(names, name) {
			s |= 1 << i
		}
	}
	return s
}

// Names lists the services; none for 0.
func (s Services) Names() (names []string) {
	for i, name := range ServiceNames {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func (s Services) String() string { return strings.Join(s.Names(), ", ") }

// ServiceOf returns the service that a request of a method is for.
func ServiceOf(method string) Services {
	switch method {
	case "REGISTER":
		return Registrations
	case "MESSAGE":
		return Messages
	case "SUBSCRIBE", "PUBLISH", "NOTIFY":
		return Subscriptions
	}
	return Calls
}

// Takes reports whether a worker is for a service.
func (w Worker) Takes(s Services) bool { return w.Services == 0 || w.Services&s != 0 }

// Takers returns the groups among some that are for a service: those whose home
// worker is, whoever serves them now. If there is none, it is all of them: a service
// is not to end while others could do it. groups is put in another order.
//
// The group of a drained worker is a last resort, so that its transactions end before its removal.
func (s *State) Takers(groups []GroupID, service Services) []GroupID {
	groups = s.prefer(groups, func(w Worker) bool { return w.Mode != Drained })
	return s.prefer(groups, func(w Worker) bool { return w.Takes(service) })
}

// prefer returns the groups whose home worker is fit, or all if there is none.
func (s *State) prefer(groups []GroupID, fit func(Worker) bool) []GroupID {
	n := 0
	for i, id := range groups {
		g, _ := s.Group(id)
		if home, _ := s.Worker(g.Home); fit(home) {
			groups[n], groups[i] = groups[i], groups[n]
			n++
		}
	}
	if n == 0 {
		return groups
	}
	return groups[:n]
}
