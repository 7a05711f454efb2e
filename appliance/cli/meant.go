package cli

// meant answers guesses that are reasonable and wrong.
var meant = map[string]string{
	"user password":  aboutNewPasswords,
	"user passwd":    aboutNewPasswords,
	"user rename":    "use bellwether user set USER --name NAME",
	"user import":    "use bellwether subscriber import FILE.csv",
	"user export":    "use bellwether subscriber export",
	"extension":      aboutExtensions,
	"extensions":     aboutExtensions,
	"forward":        "use bellwether user services USER --forward TARGET",
	"dnd":            "use bellwether user services USER --dnd on",
	"codes":          "bellwether user services --help lists the feature codes",
	"call missed":    "use bellwether cdr list --missed",
	"subscriber set": anewSubscriber,
	"call history":   aboutEndedCalls,
	"call log":       aboutEndedCalls,
	"history":        aboutEndedCalls,
	"webcall agent":  "use bellwether webcall status for the agents, or bellwether webcall group to change them",
	"webcall stop":   "press Ctrl+C where webcall serve runs, or use systemctl stop bellwether; bellwether webcall hangup ends a call",
	"call hangup":    "only a web call can be ended, by bellwether webcall hangup",
	"serve":          "use bellwether webcall serve for web calls alone, or bellwether node",
	"webcall url":    "use bellwether webcall status, which shows each proxy's page",
	"call export":    "use bellwether cdr list --csv",
	"cdr export":     "use bellwether cdr list --csv",
	"user kick":      noDeregistration,
	"cdr show":       "use bellwether cdr list, or bellwether call trace CALL-ID",
	"call show":      "use bellwether call trace CALL-ID, or bellwether call list",
	"trace":          aboutTraces,
	"sngrep":         aboutTraces,
	"pcap":           aboutTraces,
	"ladder":         aboutTraces,
	"user trace":     "use bellwether call trace --user IDENTITY",
	"registrations":  "use bellwether user list",
	"reg":            "use bellwether user list",
	"phone":          "use bellwether user list for registered users, bellwether subscriber list for provisioned ones",
	"phones":         "use bellwether user list for registered users, bellwether subscriber list for provisioned ones",
	"show":           "use bellwether status, or bellwether user show IDENTITY",
	"list":           "use bellwether user list, subscriber list, call list, worker list or node list",
	"top":            "use bellwether status --watch",
	"ui":             "use bellwether status --watch",
	"tui":            "use bellwether status --watch",
	"health":         "use bellwether status; for a program, /livez and /readyz at metrics.listen",
	"metrics":        "a node serves Prometheus metrics at /metrics on metrics.listen, by default 127.0.0.1:9090",
	"failures":       "use bellwether call failures",
	"leader":         "bellwether status shows the leader",
	"failover":       "use bellwether worker failover ID, or bellwether node failover NAME",
	"giveback":       "use bellwether worker giveback ID, or bellwether node giveback NAME",
	"drain":          "use bellwether worker drain ID, or bellwether node drain NAME",
	"pause":          "use bellwether worker pause ID",
	"resume":         "use bellwether worker resume ID, or bellwether node resume NAME",
	"undrain":        "use bellwether worker resume ID, or bellwether node resume NAME",
	"remove":         "use bellwether worker remove ID, node remove NAME, controller remove NAME or subscriber remove IMPI",
	"transfer":       "use bellwether controller transfer NAME",
	"serve-alone":    "use bellwether worker serve-alone ID",
	"switchover":     "use bellwether worker failover ID",
	"fail":           "use bellwether worker failover ID",
	"rebalance":      "use bellwether settings set ha.rebalance_per_second 10: users move to workers with fewer as they register",
	"pair":           "bellwether worker list shows each worker's standby",
	"pairs":          "bellwether worker list shows each worker's standby",
	"ack":            "use bellwether alarm ack KEY",

	"add":               "use bellwether user add NUMBER",
	"import":            "use bellwether subscriber import FILE.csv",
	"export":            "use bellwether subscriber export",
	"aka":               "use bellwether subscriber add IMPI --aka",
	"sim":               "use bellwether subscriber add IMPI --aka",
	"subscriber edit":   anewSubscriber,
	"subscriber modify": anewSubscriber,
	"subscriber change": anewSubscriber,
	"subscriber passwd": "use bellwether subscriber password IMPI",

	"pn user":       "use bellwether user add NUMBER on the PN's machine",
	"pn alarm":      "use bellwether alarm list on the PN's machine",
	"pn backup":     "use bellwether backup on the PN's machine",
	"pn subscriber": "use bellwether user or bellwether subscriber on the PN's machine",
	"pn forget":     "use bellwether pn remove PN --keep-certificate",

	"token":          "use bellwether cluster token NODE",
	"join":           "use bellwether cluster join - on the new machine",
	"renew":          "use bellwether cluster renew",
	"issue":          "use bellwether cluster issue NODE",
	"cert":           aboutCertificates,
	"certs":          aboutCertificates,
	"certificate":    aboutCertificates,
	"certificates":   aboutCertificates,
	"ca":             "the certificate authority is in the folder ca of each voter's data_dir; bellwether cluster init makes it",
	"init":           "use bellwether cluster init",
	"cluster create": "use bellwether cluster init",
	"cluster add":    addNode,
	"cluster list":   "use bellwether node list",
	"cluster show":   "use bellwether status",
	"cluster remove": fixedMembers,
	"cluster leave":  fixedMembers,
	"node add":       addNode,
	"node join":      addNode,
	"node promote":   "the leader promotes a node when a voter is removed, or is down for a minute",
	"dns":            "use bellwether cluster srv",
	"node show":      "use bellwether node list",
	"node kill":      "use systemctl kill --signal=KILL bellwether on that machine, or press K on the node in bellwether demo",
	"node restart":   "use systemctl restart bellwether on that machine, or press K and then U on the node in bellwether demo",
	"members":        "use bellwether node list",

	"cluster members": "use bellwether node list",
	"restore":         "use bellwether backup restore FILE",

	"ban show":       "use bellwether ban list",
	"ban allow":      "use bellwether ban add --allow ADDRESS",
	"unban":          "use bellwether ban remove ADDRESS",
	"allow":          "use bellwether ban add --allow ADDRESS",
	"deny":           "use bellwether ban add ADDRESS",
	"block":          "use bellwether ban add ADDRESS",
	"log":            whereLogsGo,
	"logs":           whereLogsGo,
	"upgrade":        "use bellwether cluster upgrade",
	"config show":    "use bellwether config export; bellwether config check summarises the node's own file",
	"start":          "use bellwether node -c FILE",
	"run":            "use bellwether node -c FILE",
	"stop":           "stop bellwether node with SIGTERM, or stop its service",
	"restart":        "restart the service, or bellwether node -c FILE",
	"man":            "use bellwether help COMMAND",
	"completion ksh": "write one of bash, fish, powershell, zsh",
}

// synonyms are what other programs call subcommands, the most likely one first.
var synonyms = map[string][]string{
	"ls": {"list"}, "ps": {"list"}, "get": {"show", "list"}, "info": {"show", "list"}, "status": {"show", "list"},
	"describe": {"show", "list"}, "view": {"show", "list"},
	"rm": {"remove"}, "del": {"remove"}, "delete": {"remove"}, "new": {"add", "create"}, "create": {"add"},
}

const (
	noDeregistration  = "a registration ends when the phone deregisters or it expires; bellwether subscriber remove IMPI ends the subscription"
	anewSubscriber    = "use bellwether subscriber add --replace, with all identities and the password or keys"
	aboutCertificates = "bellwether cluster renew renews this node's certificate; cluster token and cluster issue certify another"
	fixedMembers      = "use bellwether node remove NAME, node replace NAME for a new machine, or node drain NAME for maintenance"
	aboutTraces       = "use bellwether call trace CALL-ID, or bellwether call trace --user IDENTITY"
	aboutExtensions   = "an extension is a user: use bellwether user add NUMBER, or bellwether subscriber list"
	aboutNewPasswords = "use bellwether user set USER --new-password, or --ask-password"
	aboutEndedCalls   = "use bellwether cdr list"
	aboutPasswords    = "the password is asked for, or read with --password-stdin"
	whereLogsGo       = "a node logs to standard error; as a service: journalctl -u bellwether"
)

// meantFlag answers flags that other programs have.
var meantFlag = map[string]string{
	"sim": "aka", "usim": "aka", "milenage": "aka",
	"remote": "cluster", "host": "cluster", "out": "output",
	"j": "json", "f": "config", "follow": "watch", "dry": "dry-run", "check": "dry-run", "no-ask": "yes",
}

// meantInstead answers flags for which a command has no other name.
var meantInstead = map[string]string{
	"bellwether subscriber list --csv":          "use bellwether subscriber export",
	"bellwether user list --csv":                "write --json, or bellwether subscriber export for all subscribers",
	"bellwether call list --failed":             "use bellwether call failures",
	"bellwether call list --csv":                "write --json, or bellwether cdr list --csv for calls that have ended",
	"bellwether subscriber export --csv":        "leave it out: the export is CSV",
	"bellwether user add --password":            "leave it out for a strong one, or give --ask-password or --password-stdin",
	"bellwether user set --password":            "give --new-password, --ask-password or --password-stdin",
	"bellwether subscriber add --password":      aboutPasswords,
	"bellwether subscriber password --password": aboutPasswords,
}

const addNode = "use bellwether cluster token NODE here, then bellwether cluster join - on the new machine"
