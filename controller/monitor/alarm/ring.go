package alarm

import "time"

// The codes that only a PN raises.
var (
	CutOff = define(Definition{Code: "cut_off", Severity: Critical,
		Means: "a PN reaches no other PN of its ring: it serves its own phones alone",
		Do:    "restore the network of PN NODE, or start the other PNs; the ring then merges by itself. A PN that was removed needs 'bellwether pn ca install'"})
	CAExposed = define(Definition{Code: "ca_exposed", About: "CA", Severity: Critical,
		Means: "a PN that has been removed has held the key of a CA that the ring still trusts, so whoever has its disk can get back in",
		Do:    "run 'bellwether pn ca replace' at one PN, 'bellwether pn ca install' at each other, and then 'bellwether pn ca finish'"})
	RingIncomplete = define(Definition{Code: "ring_incomplete", Severity: Critical,
		Means: "three or more PNs are down or still rejoining, so some users may be missing from the ring",
		Do:    "start the PNs or restore connectivity; for one that is permanently lost, run 'bellwether pn remove' at a holder of the CA's key"})
	EditConflict = define(Definition{Code: "edit_conflict", About: "ID", Severity: Warning,
		Means: "while the ring was split, two sides gave one field different values, of which one is in force",
		Do:    "set the other value again if it is the right one; or keep this one with 'bellwether alarm ack edit_conflict:SUBJECT'"})
	DuplicateName = define(Definition{Code: "duplicate_pn_name", About: "name", Severity: Critical,
		Means: "two PNs were given one name while the ring was split, so they count as one site and make emergency calls over each other's trunks",
		Do:    "find their addresses with 'bellwether pn list', and rename one with 'bellwether pn set ADDRESS --name NAME'"})
	PairUnreachable = define(Definition{Code: "pair_unreachable", About: "PN/PN", Severity: Critical, After: 10 * time.Second,
		Means: "two PNs are up, but reach each other neither directly nor by way of a third, so some users and calls are not served",
		Do:    "open the ring port between PNs SUBJECT, or from both to a third PN"})
	ClockSkew = define(Definition{Code: "clock_skew", About: "node or PN", Severity: Warning,
		Means: "a node's clock is more than 5 s off the others', so call records and opening hours have wrong times; or the clocks of two PNs are more than a minute apart, so after a partition the earlier of two changes may win",
		Do:    "set the clock of SUBJECT by NTP; if it is right, set the other one"})
)
