package cli

// meant answers guesses that are reasonable and wrong.
var meant = map[string]string{
	"user add":           "write bellwether subscriber add",
	"user password":      "write bellwether subscriber password IMPI",
	"user passwd":        "write bellwether subscriber password IMPI",
	"user import":        "write bellwether subscriber import FILE.csv",
	"user export":        "write bellwether subscriber export",
	"extension":          aboutExtensions,
	"extensions":         aboutExtensions,
	"call history":       aboutEndedCalls,
	"call log":           aboutEndedCalls,
	"history":            aboutEndedCalls,
	"webcall agent":      "write bellwether webcall status for the agents, or bellwether webcall group to change them",
	"webcall stop":       "press Ctrl+C where webcall serve runs; bellwether webcall hangup ends a call",
	"webcall group edit": aboutEditingGroups,
	"webcall group set":  aboutEditingGroups,
	"call hangup":        "only a web call can be ended, by bellwether webcall hangup",
	"serve":              "write bellwether webcall serve for web calls alone, or bellwether node",
	"webcall url":        "write bellwether webcall status, which shows each proxy's page",
	"call export":        "write bellwether cdr list --csv",
	"cdr export":         "write bellwether cdr list --csv",
	"user delete":        noDeregistration,
	"user remove":        noDeregistration,
	"user kick":          noDeregistration,
	"call show":          "write bellwether call trace CALL-ID, or bellwether call list",
	"trace":              aboutTraces,
	"sngrep":             aboutTraces,
	"pcap":               aboutTraces,
	"ladder":             aboutTraces,
	"user trace":         "write bellwether call trace --user IDENTITY",
	"registrations":      "write bellwether user list",
	"reg":                "write bellwether user list",
	"phone":              "write bellwether user list for who is registered, bellwether subscriber list for who may",
	"phones":             "write bellwether user list for who is registered, bellwether subscriber list for who may",
	"show":               "write bellwether status, or bellwether user show IDENTITY",
	"list":               "write bellwether user list, subscriber list, call list, worker list or node list",
	"top":                "write bellwether status --watch",
	"ui":                 "write bellwether status --watch",
	"tui":                "write bellwether status --watch",
	"health":             "write bellwether status; for a program, /livez and /readyz at metrics.listen",
	"leader":             "bellwether status shows the leader",
	"failover":           "write bellwether worker failover ID, or bellwether node failover NAME",
	"giveback":           "write bellwether worker giveback ID, or bellwether node giveback NAME",
	"drain":              "write bellwether worker drain ID, or bellwether node drain NAME",
	"pause":              "write bellwether worker pause ID",
	"resume":             "write bellwether worker resume ID, or bellwether node resume NAME",
	"undrain":            "write bellwether worker resume ID, or bellwether node resume NAME",
	"remove":             "write bellwether worker remove ID, node remove NAME, controller remove NAME or subscriber remove IMPI",
	"transfer":           "write bellwether controller transfer NAME",
	"serve-alone":        "write bellwether worker serve-alone ID",
	"switchover":         "write bellwether worker failover ID",
	"fail":               "write bellwether worker failover ID",
	"rebalance":          "write bellwether settings set ha.rebalance_per_second 10: users move to workers with fewer as they register",
	"pair":               "bellwether worker list shows who backs up whom",
	"pairs":              "bellwether worker list shows who backs up whom",
	"ack":                "write bellwether alarm ack KEY",

	"add":               "write bellwether subscriber add IMPI",
	"import":            "write bellwether subscriber import FILE.csv",
	"export":            "write bellwether subscriber export",
	"aka":               "write bellwether subscriber add IMPI --aka",
	"sim":               "write bellwether subscriber add IMPI --aka",
	"subscriber edit":   anewSubscriber,
	"subscriber modify": anewSubscriber,
	"subscriber change": anewSubscriber,
	"subscriber passwd": "write bellwether subscriber password IMPI",

	"token":          "write bellwether cluster token NODE",
	"join":           "write bellwether cluster join - on the new machine",
	"renew":          "write bellwether cluster renew",
	"issue":          "write bellwether cluster issue NODE",
	"cert":           aboutCertificates,
	"certs":          aboutCertificates,
	"certificate":    aboutCertificates,
	"certificates":   aboutCertificates,
	"ca":             "the certificate authority is in the folder ca of the first node's data_dir; bellwether cluster init makes it",
	"init":           "write bellwether cluster init",
	"cluster create": "write bellwether cluster init",
	"cluster add":    "list the node in cluster.controllers of every file, then write bellwether cluster token NODE",
	"cluster list":   "write bellwether node list",
	"cluster show":   "write bellwether status",
	"cluster remove": fixedMembers,
	"cluster leave":  fixedMembers,
	"node add":       "list it in cluster.controllers of every file, then write bellwether cluster token NODE",
	"node show":      "write bellwether node list",
	"members":        "write bellwether node list",

	"cluster members": "write bellwether node list",
	"restore":         "write bellwether backup restore FILE",
	"recover":         "write bellwether cluster recover",

	"ban show":       "write bellwether ban list",
	"ban allow":      "write bellwether ban add --allow ADDRESS",
	"unban":          "write bellwether ban remove ADDRESS",
	"allow":          "write bellwether ban add --allow ADDRESS",
	"deny":           "write bellwether ban add ADDRESS",
	"block":          "write bellwether ban add ADDRESS",
	"log":            whereLogsGo,
	"logs":           whereLogsGo,
	"upgrade":        "write bellwether cluster upgrade",
	"config show":    "write bellwether config check -c FILE, which says what the file means",
	"start":          "write bellwether node -c FILE",
	"run":            "write bellwether node -c FILE",
	"stop":           "end bellwether node with SIGTERM, or stop its service",
	"restart":        "restart the service, or bellwether node -c FILE",
	"man":            "write bellwether help COMMAND",
	"completion ksh": "write one of bash, fish, powershell, zsh",
}

// synonyms are what other programs call subcommands, the most likely one first.
var synonyms = map[string][]string{
	"ls": {"list"}, "ps": {"list"}, "get": {"show", "list"}, "info": {"show", "list"}, "status": {"show", "list"},
	"describe": {"show", "list"}, "view": {"show", "list"},
	"rm": {"remove"}, "del": {"remove"}, "delete": {"remove"}, "new": {"add", "create"}, "create": {"add"},
}

const (
	noDeregistration  = "a registration ends when the phone says so or it expires; bellwether subscriber remove IMPI ends the subscription"
	anewSubscriber    = "write bellwether subscriber add --replace, with all identities and the password or keys"
	aboutCertificates = "bellwether cluster renew renews this node's certificate; cluster token and cluster issue certify another"
	fixedMembers      = "write bellwether node remove NAME for one that is gone for good, else bellwether node drain NAME; a machine in its place joins under its name with bellwether cluster token NAME"
	aboutTraces       = "write bellwether call trace CALL-ID, or bellwether call trace --user IDENTITY"
	aboutExtensions   = "an extension is a subscriber: write bellwether subscriber add NUMBER, or bellwether subscriber list"
	aboutEndedCalls   = "write bellwether cdr list"
	aboutPasswords    = "the password is asked for, or read with --password-stdin"
	whereLogsGo       = "a node logs to standard error; as a service: journalctl -u bellwether"
)

// meantFlag answers flags that other programs have.
var meantFlag = map[string]string{
	"sim": "aka", "usim": "aka", "milenage": "aka",
	"remote": "cluster", "host": "cluster", "out": "output",
	"j": "json", "f": "config", "follow": "watch", "dry": "dry-run", "check": "dry-run", "no-ask": "yes",
}

const aboutEditingGroups = "write bellwether webcall group add NAME --replace with all its options, or edit it in the terminal UI"

// meantInstead answers flags for which a command has no other name.
var meantInstead = map[string]string{
	"bellwether subscriber list --csv":          "write bellwether subscriber export",
	"bellwether user list --csv":                "write --json, or bellwether subscriber export for all subscribers",
	"bellwether call list --csv":                "write --json, or bellwether cdr list --csv for calls that have ended",
	"bellwether subscriber export --csv":        "leave it out: the export is CSV",
	"bellwether subscriber add --password":      aboutPasswords,
	"bellwether subscriber password --password": aboutPasswords,
}
