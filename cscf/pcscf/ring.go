package pcscf

import "bellwether/cscf/sipmsg"

// The phones of a ring beside the cluster have no P-CSCF, so its gateway cleans their messages.

// CleanFromPhone removes from a message what only the network may say.
func CleanFromPhone(m *sipmsg.Message) { cleanRequestFromPhone(m) }

// CleanTowardsPhone removes from a message what no phone may see.
func CleanTowardsPhone(m *sipmsg.Message) { cleanTowardsPhone(m) }
