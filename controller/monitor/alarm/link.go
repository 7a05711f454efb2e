package alarm

// The codes of the phones' network.
var (
	LinkDown = define(Definition{Code: "link_down", About: "node", Severity: Critical,
		Means: "the interface of a node's service address has no carrier; its groups and addresses move to a node whose link works",
		Do:    "check the cable and the switch port of that interface of node NODE; its work returns by itself"})
	LinkSilent = define(Definition{Code: "link_silent", About: "node", Severity: Critical,
		Means: "the interface of a node's service address has a carrier, but neither nodes nor other hosts answer through it; its groups and addresses move to a node whose link works",
		Do:    "check the switch, the VLAN and the firewall between node NODE and the phones; its work returns by itself"})
)
