package alarm

// The codes of the phones' network.
var (
	LinkDown = define(Definition{Code: "link_down", About: "node", Severity: Critical,
		Means: "the interface of a node's service address has no carrier; its groups and addresses move to a node whose link works",
		Do:    "check the cable and the switch port of that interface of node NODE; its work returns by itself"})
	LinkSilent = define(Definition{Code: "link_silent", About: "node", Severity: Critical,
		Means: "the interface of a node's service address has a carrier, but neither nodes nor other hosts answer through it; its groups and addresses move to a node whose link works",
		Do:    "check the switch, the VLAN and the firewall between node NODE and the phones; its work returns by itself"})
	SIPUnreachable = define(Definition{Code: "sip_unreachable", About: "node", Severity: Critical,
		Means: "the other nodes' SIP probes of a node are lost, all or many, while another node answers; its groups and addresses move there",
		Do:    "let SIP pass the network and the firewall to node NODE, at the service addresses and at its own; its work returns by itself, or run 'bellwether node giveback NODE --force'"})
	RouteLost = define(Definition{Code: "route_lost", About: "node", Severity: Critical,
		Means: "a node has had a default route since its start, and has none now; its groups and addresses move to a node that has not lost one",
		Do:    "restore the default route of node NODE, or restart the node if it needs none; its work returns by itself"})
	TrunkUnreachable = define(Definition{Code: "trunk_unreachable", About: "node", Severity: Critical,
		Means: "a node has no route to a trunk, or gets no answer from one that answers another node; the trunks' address moves to a node that is better off",
		Do:    "check the routes and the firewall between node NODE and the provider, and that the provider has not banned the address; the trunks return by themselves"})
)
