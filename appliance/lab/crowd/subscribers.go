package crowd

import (
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// Subscribers are those that the cluster must have for the users of a configuration.
func (cfg Config) Subscribers() []api.NewSubscriber {
	all := make([]api.NewSubscriber, len(cfg.Users))
	for i, user := range cfg.Users {
		impi := user + "@" + cfg.Domain
		all[i] = api.NewSubscriber{IMPI: impi, Realm: cfg.Domain, Identities: []api.Identity{{URI: "sip:" + impi}}}
		provisioning.Algorithms{}.SetPassword(&all[i], cfg.Password)
	}
	return all
}

// ordinary reports whether user i has ordinary phones. Every third has, so that they
// are among the callers and the callees, over UDP and TCP.
func (cfg Config) ordinary(i int) bool { return cfg.Ordinary && i%3 == 0 }
