package alarm

import "time"

// The codes of phones that cannot reach the emergency services. They wait, since a new trunk
// gets its routes by a second command.
var (
	NoEmergencyRoute = define(Definition{Code: "no_emergency_route", About: "PN, in a ring", Severity: Critical, After: time.Minute,
		Means: "no trunk carries the emergency calls of a cluster, or of a PN that has phones; not raised where there has never been a trunk",
		Do: "run 'bellwether route add emergency --trunk NAME'; another PN's trunk needs 'bellwether trunk set NAME --share-emergency'. " +
			"If this is meant, run 'bellwether settings set dial.no_emergency_calls all', or name the PNs in place of all"})
	EmergencyTrunksDown = define(Definition{Code: "emergency_trunks_down", About: "PN, in a ring", Severity: Critical, After: time.Minute,
		Means: "for a minute, each trunk that could carry the emergency calls of a cluster or a PN has been down, or at a PN that is down or has left",
		Do:    "tell the users to call the emergency services by another line; 'bellwether trunk list' shows the cause"})
)
