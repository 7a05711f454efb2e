package joining

import (
	"bellwether/appliance/config"
	"bellwether/appliance/trust/pki"
)

// Witness is the role of a token for a controller without workers or a service address.
const Witness = "witness"

// WitnessSecrets is the warning that goes with every offer of a witness.
const WitnessSecrets = "a witness holds the cluster's secrets (the CA key, and the credentials of subscribers and trunks), so protect it like the other nodes"

// IsRole reports whether a token can have a role.
func IsRole(role string) bool { return role == Witness || pki.IsRole(role) }

// checkRole refuses a configuration that contradicts a token. A witness may use that of a controller.
func checkRole(cfg *config.Config, role string) error {
	switch {
	case role == Witness && !cfg.Witness():
		return refusef(otherRole, "this token is for a witness; write workers: [] and no sip.address in %s, then join again", cfg.File)
	case role == pki.Worker && cfg.Witness():
		return refusef(otherRole, "this token is for a worker, but the configuration makes this machine a witness; make a token with --role witness")
	}
	return nil
}
