package alarm

import "time"

const renew = "run 'bellwether cluster renew' on node NODE, with the node that founded the cluster up"

// The codes.
var (
	AddressFamily = define(Definition{Code: "address_family", About: "node", Severity: Warning,
		Means: "a node that serves phones lacks an address of a family, IPv4 or IPv6, that others have: phones of that family cannot be served there",
		Do:    "give every node with a P-CSCF an address of both families (sip.address, sip.address6), or none"})
	AddressFailed = define(Definition{Code: "address_failed", About: "node", Severity: Critical, After: 3 * time.Second,
		Means: "a node cannot serve a service address that it has to hold: the machine cannot set it up, or something else uses it or its ports",
		Do:    "on node NODE, free the address or its ports, correct sip.address or sip.interface, or give the program CAP_NET_ADMIN and CAP_NET_RAW"})
	CallRecordsFailed = define(Definition{Code: "call_records_failed", About: "node", Severity: Warning,
		Means: "a node cannot write call records, or had no more room for those that wait and lost some; calls go on",
		Do:    "mend the disk of node NODE, or free space in the folder cdr of its node.data_dir"})
	BackupFailed = define(Definition{Code: "backup_failed", About: "node", Severity: Warning,
		Means: "a node could not make its nightly backup, or that before an upgrade, which stops there; the alarm ends 10 minutes after the last failure",
		Do:    "make room in its data directory; 'bellwether backup create' there shows whether that was enough"})
	TLSEnding = define(Definition{Code: "tls_certificate_ending", About: "node", Severity: Warning,
		Means: "the certificate that phones are shown has a sixth of its time left, or 30 days of a long one",
		Do:    "replace the files of tls.certificate and tls.key, which takes no restart; with acme see the leader's log"})
	TLSUnusable = define(Definition{Code: "tls_certificate_unusable", About: "node", Severity: Critical,
		Means: "the certificate for phones has run out, or it or tls.trunk_ca cannot be read; one that was read before stays in use",
		Do:    "replace the files, readable by the group bellwether, which takes no restart; with acme see the leader's log"})
	CertificateExpired = define(Definition{Code: "certificate_expired", About: "node", Severity: Critical,
		Means: "the certificate of a node ran out: it cannot connect to others any more",
		Do:    "run 'bellwether cluster token NODE' on the node that founded the cluster, and here 'bellwether cluster join' with what it prints"})
	CertificateNotRenewed = define(Definition{Code: "certificate_not_renewed", About: "node", Severity: Warning,
		Means: "a certificate was not renewed when two thirds of its time were over", Do: renew})
	CertificateUnreadable = define(Definition{Code: "certificate_unreadable", About: "node", Severity: Critical,
		Means: "a node cannot read its own certificate or key",
		Do:    "node NODE can open no connection to other nodes: restore the file from a backup"})
	ChildCrashed = define(Definition{Code: "child_crashed", About: "front, worker or console", Severity: Warning,
		Means: "a process of a node ended on its own and was restarted; the line goes ten minutes after the last time",
		Do:    "read the log of node NODE from that time; the process was restarted by itself, and this line goes after ten minutes"})
	ControllersDiffer = define(Definition{Code: "controllers_differs", Severity: Critical,
		Means: "nodes list different cluster.controllers, so the cluster cannot begin",
		Do:    "write the same cluster.controllers on every node, and restart those that had another one"})
	ControllersRemoved = define(Definition{Code: "controllers_removed", Severity: Critical,
		Means: "a controller was removed from the cluster while it was away, and is running again with its old log: nobody listens to it",
		Do:    "stop it; to bring it back, move raft and store away from its node.data_dir, then start it"})
	ControllersReturning = define(Definition{Code: "controllers_returning", Severity: Critical,
		Means: "a controller without its log is on its way back into its cluster",
		Do:    "nothing, if this passes; else look at the other controllers"})
	ControllersWaiting = define(Definition{Code: "controllers_waiting", Severity: Critical,
		Means: "a new cluster waits until a majority of its controllers is there",
		Do:    "start the other controllers, or mend the network to them"})
	Defect = define(Definition{Code: "defect", About: "node", Severity: Warning,
		Means: "a worker process met a defect of the program: it gave up what it was doing for one message, and went on",
		Do:    "report it, with the lines about it in the log of node NODE; the line goes when the worker process begins anew"})
	Drained = define(Definition{Code: "drained", About: "worker", Severity: Warning,
		Means: "an operator took a worker out of service: it gets no new users and takes nothing over",
		Do:    "when the maintenance is over, 'bellwether worker resume SUBJECT'"})
	Frozen = define(Definition{Code: "frozen", About: "worker", Severity: Critical,
		Means: "the group of a worker was taken over as often within an hour as ha.takeovers_per_hour allows: when its server fails again its standby waits half a minute for it, and the group is not given back",
		Do:    "find out why its processes end, then move it with 'bellwether worker failover' or 'giveback', or raise ha.takeovers_per_hour"})
	NoLeader = define(Definition{Code: "no_leader", Severity: Critical,
		Means: "the controllers are connected, but none of them leads: nothing new can be assigned, and nobody takes over",
		Do:    "nothing, if this passes: they are choosing one; else a machine or the network is too slow"})
	NoQuorum = define(Definition{Code: "no_quorum", Severity: Critical,
		Means: "a majority of the controllers is not there: nothing new can be assigned, and nobody takes over",
		Do:    "start the controllers that are down, or mend the network between them; if they are lost for good, see 'bellwether cluster recover --help'"})
	NoStandby = define(Definition{Code: "no_standby", About: "worker", Severity: Warning, After: 30 * time.Second,
		Means: "none of the other nodes has a worker of the kind, so nobody can take the group of a worker over; a cluster of one node, where nothing else can be, does not say it",
		Do:    "add a worker of that kind on another node, with 'bellwether worker add'"})
	NodeDown = define(Definition{Code: "node_down", About: "node", Severity: Critical,
		Means: "a node is not connected to the node that shows this",
		Do:    "start it, or mend the network to it; its log says more"})
	NodeTwice = define(Definition{Code: "node_twice", About: "node", Severity: Critical,
		Means: "two machines use the name and the certificate of one node",
		Do:    "stop the one that is not meant to be; was a machine cloned with its data_dir"})
	OutOfSync = define(Definition{Code: "out_of_sync", About: "worker", Severity: Critical, After: 10 * time.Second,
		Means: "the standby of a group does not hold everything: if its server dies now, users or calls are lost",
		Do:    "wait if 'bellwether worker list' shows resync; else look at the standby's node and its disk, and at the network between the two"})
	Paused = define(Definition{Code: "paused", About: "worker", Severity: Warning,
		Means: "an operator paused a worker: nothing is taken over from it or by it",
		Do:    "when you are done, 'bellwether worker resume SUBJECT'"})
	RegistrationsLost = define(Definition{Code: "registrations_lost", About: "worker", Severity: Warning,
		Means: "a worker lacks registrations that it once promised: lost with a disk, or ended while it was down",
		Do:    "nothing: calls to them are refused until their phones register again, which they do by themselves; this line goes after an hour"})
	ServiceUntaken = define(Definition{Code: "service_untaken", About: "service", Severity: Warning,
		Means: "each i-cscf is limited to services, and none of them to this one; those for others take it, so nobody is cut off, but what was to be kept apart is not",
		Do:    "add SUBJECT to the services of an i-cscf in the configuration of its node, such as NODE, then restart that node"})
	ServingAlone = define(Definition{Code: "serving_alone", About: "worker", Severity: Critical,
		Means: "an operator lets a worker serve though a majority of the controllers is gone, and its standby as well: what is registered is on its node only",
		Do:    "bring the other nodes back: it ends by itself then; to end it at once 'bellwether worker serve-alone SUBJECT --off'"})
	Silenced = define(Definition{Code: "silenced", About: "node", Severity: Critical, After: 3 * time.Second,
		Means: "workers of a node serve nobody, and their users are cut off: neither a majority of the controllers nor their standbys are there to say that nobody else serves them",
		Do: "start the other nodes, or mend the network to them; only if they are down, and stay so for a while, have the workers of node NODE serve on with 'bellwether worker serve-alone' there: " +
			"where others still run, two serve the same users, and neither knows what the other one promises"})
	StoreFailed = define(Definition{Code: "store_failed", About: "node", Severity: Critical,
		Means: "the journal of a node cannot be written: its groups go to standbys that are in sync, and registrations of the others are refused",
		Do:    "mend the disk or free space: the worker process of node NODE then starts anew by itself"})
	TakenOver = define(Definition{Code: "taken_over", About: "worker", Severity: Warning,
		Means: "another worker serves the group of a worker, since that failed or an operator moved it",
		Do:    "if the alarm says that it waits for something, mend that; once the worker is up and in sync, 'bellwether worker giveback SUBJECT' brings its group home at once"})
	Unpaired = define(Definition{Code: "unpaired", About: "worker", Severity: Critical, After: 30 * time.Second,
		Means: "the group of a worker has no standby, though another node has a worker of the kind",
		Do:    "see whether the other workers of its kind are connected and in service, with 'bellwether worker list'"})
	Unserved = define(Definition{Code: "unserved", About: "worker", Severity: Critical,
		Means: "nobody serves the group of a worker: it and its standby are gone. Its users are assigned elsewhere when they register",
		Do:    "start the node of the worker that served it last; if that is lost for good, 'bellwether worker failover SUBJECT --force' has the other one of the pair, if that is connected, serve with what it holds"})
	UnstableLeader = define(Definition{Code: "unstable_leader", Severity: Warning,
		Means: "the controllers chose a leader more than three times within a minute",
		Do:    "a machine is overloaded, or the network between them loses or delays much: look at the load of the controllers"})
	WayCut = define(Definition{Code: "way_cut", About: "node/node", Severity: Warning, After: 3 * time.Second,
		Means: "two nodes cannot reach each other directly, in one direction or both: what they say goes round by a third one; the line goes up to a minute after the way is mended",
		Do:    "mend the network between the nodes SUBJECT; nothing is lost, but they also lose each other if the third one goes"})
	WorkerDown = define(Definition{Code: "worker_down", About: "worker", Severity: Critical,
		Means: "nobody who is connected serves the group of a worker",
		Do:    "look at node NODE: what does its log say"})
	WorkerRefused = define(Definition{Code: "worker_refused", About: "node/worker", Severity: Critical,
		Means: "the cluster does not take a worker as the configuration of its node says",
		Do:    "correct the workers in the configuration of node NODE, then restart that node"})
)
