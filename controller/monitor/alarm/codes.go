package alarm

import "time"

const renew = "run 'bellwether cluster renew' on node NODE while a voter is up"

// The codes.
var (
	AddressFamily = define(Definition{Code: "address_family", About: "node", Severity: Warning,
		Means: "a node that serves phones lacks an IPv4 or IPv6 address that other nodes have, so it cannot serve phones of that family",
		Do:    "give all nodes with a P-CSCF the same address families (sip.address, sip.address6)"})
	AddressFailed = define(Definition{Code: "address_failed", About: "node", Severity: Critical,
		Means: "for 3 s a node could not bring up a service address: it cannot be configured, or it or its ports are in use",
		Do:    "on node NODE, free the address or its ports, fix sip.address or sip.interface, or grant CAP_NET_ADMIN and CAP_NET_RAW; an address that has moved returns by itself"})
	AddressHookFailed = define(Definition{Code: "address_hook_failed", About: "node", Severity: Critical, After: 3 * time.Second,
		Means: "a node's address hook failed, timed out or is not safe to run, so a service address may be routed to the wrong node; the hook is retried",
		Do:    "fix /etc/bellwether-address-hook on node NODE; 'journalctl -u bellwether-addresses' shows its errors"})
	ReconnectDelayed = define(Definition{Code: "reconnect_delayed", About: "node", Severity: Warning, After: 3 * time.Second,
		Means: "a node cannot probe lost connections, or cannot keep its kernel from refusing new ones; after a failover, phones on TCP, TLS and WebSocket may be unreachable until their next refresh",
		Do:    "on node NODE, restart bellwether-addresses; it needs CAP_NET_ADMIN, CAP_NET_RAW and a kernel with nf_tables"})
	AddressUnreachable = define(Definition{Code: "address_unreachable", About: "address", Severity: Critical,
		Means: "a node is up and holds a service address, but for 8 s another node has lost its SIP probes there, all or many, and no move helps; phones probably get no response",
		Do:    "check that the network routes SUBJECT to node NODE, and that no firewall or ban blocks SIP over UDP from phones or nodes"})
	ApplicationServerDown = define(Definition{Code: "application_server_down", About: "server", Severity: Warning,
		Means: "an application server failed 3 requests of an S-CSCF in a row; the alarm clears when a request succeeds, or 10 minutes after the last failure",
		Do:    "start SUBJECT or restore connectivity from node NODE; 'bellwether ifc list' shows its criteria, and warns if it is not trusted"})
	BearerFailed = define(Definition{Code: "bearer_failed", About: "node", Severity: Warning,
		Means: "within the last 10 minutes a handset's call has lacked a bearer: the PCRF has refused it, has not answered, or has reported its loss",
		Do:    "follow the alarm's text, which has the last cause; 'bellwether user show' gives that of each user"})
	CallRecordsOneCopy = define(Definition{Code: "call_records_one_copy", About: "node", Severity: Warning, After: time.Minute,
		Means: "for a minute, a node has had call records that no other node has, so they would be lost with its disk",
		Do:    "start the other nodes, or free space on their disks; the log of node NODE says why a copy fails"})
	CallRecordsFailed = define(Definition{Code: "call_records_failed", About: "node", Severity: Warning,
		Means: "a node cannot write call records, or its queue overflowed and records were lost; calls are not affected",
		Do:    "repair the disk of node NODE, or free space in the cdr directory of its node.data_dir"})
	BackupFailed = define(Definition{Code: "backup_failed", About: "node", Severity: Warning,
		Means: "a nightly or pre-upgrade backup failed (the latter stops the upgrade); the alarm clears when a backup succeeds",
		Do:    "free space in the node's data directory, then test with 'bellwether backup create' on that node"})
	BackupIncomplete = define(Definition{Code: "backup_incomplete", About: "node", Severity: Warning,
		Means: "the nightly backup lacks voicemail or call records; the last complete one is kept, and the alarm clears with the next",
		Do:    "start the nodes that are down, or free disk space; then run 'bellwether backup create' on node NODE"})
	BackupHookFailed = define(Definition{Code: "backup_hook_failed", About: "node", Severity: Warning,
		Means: "the program backup.hook did not copy a backup off the machine; it is retried until it succeeds",
		Do:    "fix the hook of node NODE or its destination; 'bellwether reload' there retries at once"})
	RestoreUnfinished = define(Definition{Code: "restore_unfinished", About: "node", Severity: Warning,
		Means: "a restored node has yet to load some mailboxes, attendants or messages of its backup",
		Do:    "keep node NODE running; if the load is waiting, start the voicemail worker or free space for it"})
	IPsecUnavailable = define(Definition{Code: "ipsec_unavailable", About: "node", Severity: Warning,
		Means: "the setting ipsec.mode is on, but a node cannot send or receive ESP; handsets at its service addresses cannot register or call",
		Do:    "run 'systemctl enable --now bellwether-esp.socket' on node NODE, and free its ports 6100 and 5100 to 5103"})
	OffloadUnavailable = define(Definition{Code: "offload_unavailable", About: "node", Severity: Warning, After: 5 * time.Second,
		Means: "a node should forward RTP in the kernel, and cannot; its calls go on, and take more CPU",
		Do:    "fix the cause on node NODE, or run 'bellwether settings set media.offload off'"})
	TLSEnding = define(Definition{Code: "tls_certificate_ending", About: "node, PN or certificate", Severity: Warning,
		Means: "a certificate or CA for phones, a trunk or Diameter has expired or expires soon: a sixth of its lifetime is left, and at most 30 days",
		Do:    "replace the file, or the trunk's --client-cert or --ca, that the alarm names; with acme, check the leader's log"})
	TLSLacksName = define(Definition{Code: "tls_certificate_lacks_name", About: "node", Severity: Warning, After: 5 * time.Minute,
		Means: "the ACME certificate lacks a name of tls.acme_names, or a host to which web calls are redirected",
		Do:    "let the name lead to port 80 of a node, and give each proxy a webcall.url with a name; the leader's log has the cause"})
	TLSUnusable = define(Definition{Code: "tls_certificate_unusable", About: "node", Severity: Critical,
		Means: "the SIP TLS certificate has expired, or it or tls.trunk_ca is unreadable; a previously loaded certificate stays in use",
		Do:    "replace the files and make them readable by the group bellwether (no restart needed); with acme, check the leader's log"})
	CertificateExpired = define(Definition{Code: "certificate_expired", About: "node", Severity: Critical,
		Means: "a node's certificate has expired, so the node cannot connect to other nodes",
		Do:    "run 'bellwether cluster token NODE' on a voter, then 'bellwether cluster join' with that token on this node"})
	CertificateNotRenewed = define(Definition{Code: "certificate_not_renewed", About: "node", Severity: Warning,
		Means: "a node's certificate was not renewed after two thirds of its lifetime", Do: renew})
	CertificateUnreadable = define(Definition{Code: "certificate_unreadable", About: "node", Severity: Critical,
		Means: "a node cannot read its own certificate or key",
		Do:    "restore the file from a backup; until then node NODE cannot connect to other nodes"})
	ChildCrashed = define(Definition{Code: "child_crashed", About: "front, worker, console or pn", Severity: Warning,
		Means: "a process of a node or PN hung or exited unexpectedly, and was restarted; the alarm clears 10 minutes after the last exit",
		Do:    "check the log of node NODE at that time; the process was restarted automatically, and the alarm clears after 10 minutes"})
	ControllersDiffer = define(Definition{Code: "controllers_differs", Severity: Critical,
		Means: "cluster.controllers differs between nodes, so the cluster cannot bootstrap",
		Do:    "set the same cluster.controllers on every node, then restart the changed nodes"})
	ControllersRemoved = define(Definition{Code: "controllers_removed", Severity: Critical,
		Means: "a controller was removed from the cluster while it was down and has restarted with its old log; the other controllers ignore it",
		Do:    "stop the node; to rejoin, move raft and store out of its node.data_dir, then start it"})
	ControllersReturning = define(Definition{Code: "controllers_returning", Severity: Critical,
		Means: "a controller with an empty log is rejoining its cluster",
		Do:    "wait; if the alarm persists, check the other controllers"})
	ControllersWaiting = define(Definition{Code: "controllers_waiting", Severity: Critical,
		Means: "a new cluster is waiting for a quorum of its controllers, or the voter of two nodes has started and is waiting for the other",
		Do:    "start the other controllers or restore connectivity to them"})
	Defect = define(Definition{Code: "defect", About: "node", Severity: Warning,
		Means: "a worker process hit an internal error, dropped one message and continued",
		Do:    "report the bug with the related lines from the log of node NODE; the alarm clears when the worker process restarts"})
	DiameterPeerDown = define(Definition{Code: "diameter_peer_down", About: "peer", Severity: Warning, After: 10 * time.Second,
		Means: "a listed Diameter peer has no working connection to any node, or a PCRF lacks one to some node",
		Do:    "start SUBJECT or restore connectivity; 'bellwether hss peers' shows the cause, and the log of a node shows refused connections"})
	Drained = define(Definition{Code: "drained", About: "worker", Severity: Warning,
		Means: "an operator drained a worker: it gets no new users and is no failover target",
		Do:    "after maintenance, run 'bellwether worker resume SUBJECT'"})
	Frozen = define(Definition{Code: "frozen", About: "worker", Severity: Warning,
		Means: "a worker's group has reached ha.takeovers_per_hour: automatic giveback is suspended for up to an hour; failovers go on",
		Do:    "'bellwether incident list' shows the causes; when node NODE is stable, run 'bellwether worker giveback SUBJECT', or raise ha.takeovers_per_hour"})
	HSSRefusesUser = define(Definition{Code: "hss_refuses_user", Severity: Warning,
		Means: "within the last 10 minutes the outside HSS has refused the REGISTER of a user that it had accepted",
		Do:    "check the subscriber at the HSS; the log of node NODE names the user, and 'bellwether user show' gives the HSS's answer"})
	HSSUnreachable = define(Definition{Code: "hss_unreachable", Severity: Critical, After: 5 * time.Second,
		Means: "no peer of the outside HSS is up: its registered users keep their service, and its other users get 504",
		Do:    "start the HSS or restore connectivity from node NODE; 'bellwether hss peers' shows the cause"})
	MediaPortsExhausted = define(Definition{Code: "media_ports_exhausted", About: "node", Severity: Critical,
		Means: "the media relay had no free port for a call within the last minute, and the call was refused",
		Do:    "widen the range with 'bellwether settings set media.ports LOW-HIGH', and open it in the firewall"})
	AMRMissing = define(Definition{Code: "amr_missing", About: "node", Severity: Warning,
		Means: "another node has the package bellwether-amr, and this one does not: calls that need AMR are refused here, and ended after a failover to it",
		Do:    "install the package bellwether-amr on node NODE; no restart is needed"})
	WebCallServerDown = define(Definition{Code: "webcall_server_down", About: "worker", Severity: Critical,
		Means: "for 30 s, webcall.server has been unreachable for a web-call proxy, or has refused its registration",
		Do:    "find the failing step with 'bellwether webcall check --no-calls'"})
	WebCallMessagesRefused = define(Definition{Code: "webcall_messages_refused", About: "worker", Severity: Warning,
		Means: "a web-call proxy cannot store visitors' messages: its node has reached the daily limit, or its disk is full or failing",
		Do:    "free or repair the disk; at the daily limit, look for a flood among the missed calls"})
	WebCallMessagesExpiring = define(Definition{Code: "webcall_messages_expiring", Severity: Warning,
		Means: "a visitor's message is not marked as done, and will be deleted within a week, or within a quarter of cdr.keep_days if that is less",
		Do:    "read it with 'bellwether webcall missed list', and mark it with 'bellwether webcall missed done ID'"})
	WebCallMailFailing = define(Definition{Code: "webcall_mail_failing", About: "worker", Severity: Warning,
		Means: "the e-mail with a visitor's message could not be sent; it is retried for 3 days, and the message stays in the list",
		Do:    "correct the mail server or the address; 'bellwether webcall check --no-calls' tries them, and then sends what is pending"})
	WebhookFailing = define(Definition{Code: "webhook_failing", About: "worker", Severity: Warning,
		Means: "an event of a web call has waited 10 s for webcall.webhook, which is down, slow or refuses it; it is retried for 3 days",
		Do:    "repair the receiver; 'bellwether webcall check --no-calls' tries it, and then sends what is pending"})
	NoLeader = define(Definition{Code: "no_leader", Severity: Critical,
		Means: "the controllers are connected but have no leader: new assignments and failovers are suspended",
		Do:    "wait for the election; if the alarm persists, check for an overloaded machine or a slow network"})
	NoQuorum = define(Definition{Code: "no_quorum", Severity: Critical,
		Means: "a majority of the controllers is down or unreachable: new assignments and failovers are suspended",
		Do:    "start the controllers that are down or restore connectivity; if they stay down, run 'bellwether recover' on node NODE"})
	NoStandby = define(Definition{Code: "no_standby", About: "worker", Severity: Warning, After: 30 * time.Second,
		Means: "no other node has a worker of this kind, so the worker's group cannot fail over; not raised in a single-node cluster",
		Do:    "add a worker of that kind on another node with 'bellwether worker add'"})
	NodeDown = define(Definition{Code: "node_down", About: "node", Severity: Critical,
		Means: "a node is down, or unreachable from the reporting node",
		Do:    "start the node or restore connectivity, then check its log"})
	NodeJoining = define(Definition{Code: "node_joining", About: "node", Severity: Warning, After: 2 * time.Minute,
		Means: "a new node has not caught up with the cluster; no other node can join or leave until the join ends, at the latest after 10 minutes",
		Do:    "start node NODE and check its log, or cancel the join with 'bellwether node remove NODE'"})
	NodeLeaving = define(Definition{Code: "node_leaving", About: "node", Severity: Warning, After: 10 * time.Minute,
		Means: "the removal of a node still waits, usually for users to re-register or for phones to change their proxy",
		Do:    "'bellwether node remove NODE --dry-run' shows what remains; 'bellwether node resume NODE' cancels the removal"})
	NodeTwice = define(Definition{Code: "node_twice", About: "node", Severity: Critical,
		Means: "two machines use the same node name and certificate",
		Do:    "stop the duplicate; check whether a machine was cloned with its data_dir"})
	StateDiffers = define(Definition{Code: "state_differs", About: "node", Severity: Critical,
		Means: "two nodes have different cluster states, as after a machine has gone back to a snapshot; they refuse each other, and each keeps its changes",
		Do:    "run 'bellwether recover', which shows the changes that only one of them has"})
	OutOfSync = define(Definition{Code: "out_of_sync", About: "worker", Severity: Critical, After: 10 * time.Second,
		Means: "a group's standby is out of sync: a failover now would lose registrations or calls",
		Do:    "wait if 'bellwether worker list' shows syncing; otherwise check the standby's node, its disk, and the network between the pair"})
	Paused = define(Definition{Code: "paused", About: "worker", Severity: Warning,
		Means: "an operator paused a worker: failover from it and to it is disabled",
		Do:    "when finished, run 'bellwether worker resume SUBJECT'"})
	RecordsLost = define(Definition{Code: "records_lost", About: "node", Severity: Critical,
		Means: "a node serves from a journal that lost acknowledged writes, and no standby was in sync: voice messages, mailboxes, attendants and calls may be missing; the alarm clears after a day",
		Do:    "start any node that is down, since a later copy is merged; check the disk of node NODE, the mailboxes and the attendants"})
	RegistrationsLost = define(Definition{Code: "registrations_lost", About: "worker", Severity: Warning,
		Means: "a worker lacks the registrations of users who are assigned to it: they were lost with a disk, were under way when it crashed, or expired while it was down",
		Do:    "no action needed: calls to these users fail until their phones re-register; the alarm clears after an hour"})
	ServiceUntaken = define(Definition{Code: "service_untaken", About: "service", Severity: Warning,
		Means: "every i-cscf is restricted to other services; they handle this service too, so no request fails, but the services are not isolated",
		Do:    "add SUBJECT to the services of an i-cscf in the configuration of its node, such as NODE, then restart that node"})
	ServingAlone = define(Definition{Code: "serving_alone", About: "worker", Severity: Critical,
		Means: "an operator has let a worker serve without quorum and without its standby: new registrations are not replicated",
		Do:    "restore the other nodes, which ends this mode; to end it now, run 'bellwether worker serve-alone SUBJECT --off'"})
	Silenced = define(Definition{Code: "silenced", About: "node", Severity: Critical, After: 3 * time.Second,
		Means: "a node's workers have stopped serving their users to avoid split brain: they reach neither a quorum nor their standbys",
		Do:    "start the other nodes or restore connectivity; only if they are off and will stay off, run 'bellwether recover' on node NODE"})
	SinglePointOfFailure = define(Definition{Code: "single_point_of_failure", About: "node", Severity: Warning, After: 5 * time.Second, Moves: true,
		Means: "a cluster of several nodes has fewer than three voters, so all service stops if this node fails, until an operator acts",
		Do:    "add a witness or a third controller (see 'bellwether cluster token --help'); until then, if NODE fails, the other node of two needs 'bellwether recover'"})
	StoreDamaged = define(Definition{Code: "store_damaged", About: "node", Severity: Warning,
		Means: "a node's journal was damaged, cut short or replaced by an older one, and its partners' copies are used; the alarm clears after an hour",
		Do:    "start any node that is down; check the disk of node NODE; what was replaced is set aside in the store directory of its node.data_dir"})
	StoreFailed = define(Definition{Code: "store_failed", About: "node", Severity: Critical,
		Means: "a node's disk fails writes: groups fail over to a standby that is better off, the others serve registered phones and emergency calls from memory",
		Do:    "repair the disk of node.data_dir on node NODE; the node then recovers by itself"})
	TakenOver = define(Definition{Code: "taken_over", About: "worker", Severity: Warning,
		Means: "a worker's group has failed over to another worker, after a failure or at an operator's request",
		Do:    "bring node NODE back into order; the group returns a minute later, or at once with 'bellwether worker giveback SUBJECT'"})
	TooFewVoters = define(Definition{Code: "too_few_voters", Severity: Warning, After: time.Minute,
		Means: "the cluster has fewer voters than it should, and no non-voter can be promoted, so it survives fewer failures",
		Do:    "start the nodes that are down, or add a node with 'bellwether cluster token NAME' on a voter"})
	TrunkDown = define(Definition{Code: "trunk_down", About: "trunk", Severity: Critical,
		Means: "a trunk cannot be resolved, does not answer probes, or refuses the registration",
		Do:    "find the failing step with 'bellwether trunk test SUBJECT'; a provider that takes calls but ignores OPTIONS needs '--probe 0'"})
	EmergencyCall = define(Definition{Code: "emergency_call", About: "call", Severity: Critical, Updates: true,
		Means: "a subscriber or a PBX has dialled an emergency number; the alarm is sent again with the result, and clears 10 minutes later",
		Do:    "send help to the caller; if the call failed, call the emergency services by another line, and check 'bellwether trunk list'"})
	InternationalBurst = define(Definition{Code: "international_burst", Severity: Critical,
		Means: "the international calls of the last 10 minutes have reached the setting dial.international_burst, so a password may be stolen; no call is stopped",
		Do:    "check 'bellwether cdr list'; stop a user with 'bellwether user set USER --new-password', or with 'bellwether caller set USER --class internal' and 'bellwether call hangup --user USER'; or raise the setting"})
	Unpaired = define(Definition{Code: "unpaired", About: "worker", Severity: Critical, After: 30 * time.Second,
		Means: "a worker's group has no standby, although another node has a worker of this kind",
		Do:    "check with 'bellwether worker list' that the other workers of this kind are up and in service"})
	Unserved = define(Definition{Code: "unserved", About: "worker", Severity: Critical, After: 2 * time.Second,
		Means: "a worker's group has no service: its active worker is down, and no standby has taken over. Its users are reassigned when they re-register. Only a warning for a group without users and data",
		Do:    "start the node of the last active worker; if it stays down, run 'bellwether recover'"})
	UnstableLeader = define(Definition{Code: "unstable_leader", Severity: Warning,
		Means: "more than three leader elections took place within a minute",
		Do:    "check the controllers for overload, and the network between them for packet loss and latency"})
	WayCut = define(Definition{Code: "way_cut", About: "node/node", Severity: Warning, After: 3 * time.Second,
		Means: "the direct link between two nodes is down in one or both directions, and a third node relays their traffic; the alarm clears within a minute of recovery",
		Do:    "restore connectivity between nodes SUBJECT; nothing is lost, but they now depend on the relaying node"})
	WorkerDown = define(Definition{Code: "worker_down", About: "worker", Severity: Critical,
		Means: "no connected worker serves a worker's group",
		Do:    "check the log of node NODE"})
	WorkerRefused = define(Definition{Code: "worker_refused", About: "node/worker", Severity: Critical,
		Means: "the cluster rejects a worker in a node's configuration",
		Do:    "fix the workers in the configuration of node NODE, then restart that node"})
)
