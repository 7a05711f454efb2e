package openapi

import (
	"fmt"
	"strings"

	"bellwether/controller/api"
)

// errorCodes are the codes that a node answers with.
var errorCodes = []struct {
	code    api.Code
	status  int
	meaning string
}{
	{api.Invalid, 400, "a parameter or the body is invalid"},
	{api.Forbidden, 403, "the caller's role does not allow the request"},
	{api.NotFound, 404, "the named object does not exist"},
	{api.Unsupported, 404, "this node has no such route"},
	{api.Conflict, 409, "the request conflicts with the current state"},
	{api.TooLarge, 413, "the request exceeds a limit"},
	{api.Internal, 500, "a defect in Bellwether"},
	{api.NoLeader, 503, "the cluster has no quorum"},
	{api.Unavailable, 503, "the node cannot answer now"},
}

// fieldDescriptions explains the fields whose names do not, by Go type and JSON name.
func fieldDescriptions() map[string]string {
	const (
		silent = "The number of nodes that did not answer. Their entries are missing."
		next   = "The value of after for the next page. Absent on the last page."
		prev   = "The value of before for the previous page. Absent on the first page."
	)
	outcome := fmt.Sprintf("%s, %s, %s, %s or %s.", api.Done, api.RolledBack, api.Stopped, api.Unknown, api.NotTried)
	return map[string]string{
		"Error.message":    "The cause, for people. The text may change.",
		"Error.what_to_do": "Advice, for people. May be empty.",
		"Error.force":      "The request would be accepted with force.",

		"IFCOwner.kind":        "One of: user, all, set, psi.",
		"IFCList.next":         next,
		"NewIFC.priority":      "The lowest comes first. Absent: after the last.",
		"NewIFC.use_set":       "Adds this shared set instead of a criterion.",
		"NewIFC.methods":       "Alternatives, separated by commas.",
		"NewIFC.cases":         "Alternatives, separated by commas, of: orig, term, " + strings.Join(api.SessionCases(), ", ") + ".",
		"NewIFC.registrations": "Alternatives, separated by commas, of: " + strings.Join(api.RegistrationTypes(), ", ") + ".",
		"NewIFC.uris":          "Regular expressions.",
		"NewIFC.headers":       "Each NAME or NAME:REGEXP.",
		"NewIFC.sdp":           "Each TYPE or TYPE=REGEXP.",
		"NewIFC.trust":         "Trusts the server's addresses for as long as a criterion names the server.",
		"IFCImport.force":      "Removes the identities that the file lacks.",

		"Trunk.state":                 "up, down, starting, or unknown if the trunks' worker does not answer.",
		"Trunk.addresses":             "The cluster's addresses towards the trunk.",
		"TrunkSettings.probe_seconds": "0 or absent: no probes.",
		"TrunkChange.password":        "Absent: unchanged.",
		"TrunkRemoval.force":          "Removes the trunk's routes too.",
		"Route.match":                 "Outgoing: a prefix, a domain, emergency or any. Incoming: a number, a prefix with * at its end, or any.",
		"Route.priority":              "The lowest comes first. Absent: 10; for voicemail 20; for block 0.",
		"RouteChange.replace":         "Removes the other public prefixes of these routes' trunks.",
		"RoutePage.next":              next,
		"CallerChange.class":          "One of: default, " + strings.Join(api.CallClasses(), ", ") + ".",
		"CallerChange.caller_id":      "A number, or default.",
		"CallTarget.problem":          "Why no call reaches the target now.",
		"ExtensionRemoval.part":       "group, room or hours.",
		"RingGroupChange.strategy":    "ring-all or linear.",

		"Status.cluster":  "The id of the cluster.",
		"Status.node":     "The node that answers.",
		"Status.leader":   "Empty if no leader is known.",
		"Status.users":    "Registered private identities.",
		"Status.calls":    "Calls in progress.",
		"Status.refused":  "Messages and connections that this node refused since it started, by reason.",
		"Status.received": "Messages that reached this node's SIP ports since it started.",
		"Status.bans":     "Sources that this node bans automatically now.",

		"Traffic.calls":    "Calls begun. All four counters are cumulative, and restart with the process that counts.",
		"Traffic.failures": "Requests answered 408 or 5xx.",
		"Rates.calls":      "Per second, as all four rates: the mean of the last ten seconds.",

		"Node.address":     "The address of the cluster port.",
		"Node.service":     "The address that phones use.",
		"Node.connected":   "The answering node reaches this node.",
		"Node.holder":      "The node that holds this node's service addresses, if they have moved.",
		"Node.failed_over": "An operator has failed the node over and not given it back.",
		"Node.installed":   "The installed version, if it is not the running one.",
		"Node.cpu":         "Cores that the worker process uses.",
		"Node.memory":      "Bytes that the worker process uses.",

		"Worker.serving": "The active worker of this worker's group. Empty if there is none.",
		"Worker.standby": "The standby of the group. Empty if there is none.",
		"Worker.synced":  "The standby is in sync.",
		"Worker.sync":    "synced, resync, out, alone, away (the standby is down) or none.",
		"Worker.lag":     "Records that the standby has not yet received.",
		"Worker.epoch":   "Increases whenever the active worker changes.",
		"Worker.load":    "Requests in flight plus CPU cores in use.",
		"Worker.silent":  "The active worker has no lease, and serves nothing.",
		"Worker.mode":    "drained or paused.",
		"Worker.alone":   "An operator lets the worker serve without quorum and standby.",

		"Serving.home":    "The worker that the user is assigned to.",
		"Serving.serving": "The worker that is active for it now.",
		"Alarm.severity":  "warning or critical.",
		"Alarm.known":     "The name of the person who acknowledged the alarm.",
		"Event.type":      "status, alarm, user, call, worker or node: the field that is set.",
		"Event.gone":      "The object has ended.",

		"Call.state":               "trying, ringing or confirmed.",
		"Call.p_orig":              "The caller's P-CSCF. s_orig, i, s_term and p_term are the further workers of the call.",
		"CallRecord.answered_by":   "mailbox or attendant.",
		"CallRecord.member":        "The leg from a ring group, its caller, to a member who did not answer.",
		"CallRecord.icid":          "The IMS charging identity, which all legs of a call share. Absent in records of 0.2.0.",
		"CallRecord.parent":        "The id of the leg that this one comes from.",
		"CallRecord.leg_reason":    "transfer, diversion or member.",
		"CallRecord.callee_icid":   "The ICID of the callee's own call, which an attended transfer continues in this leg.",
		"CallRecord.after_ringing": "A mailbox, an attendant or a room has answered after phones had rung.",
		"Call.icid":                "As in the call's records.",
		"Call.callee":              "Who has answered.",
		"Call.answered_by":         "mailbox or attendant.",
		"EndedCall.taken_by":       "The user who answered for another number.",
		"CallRecordPage.filtered":  "The node has applied trunk or missed.",
		"CallRecord.half":          "orig or term: the side whose S-CSCF wrote the record.",
		"CallRecord.duration":      "Seconds from answer to end.",
		"CallRecord.outcome":       "answered, refused, cancelled or expired.",
		"CallRecord.ended_by":      "caller, callee or network.",
		"Failure.hops":             "The workers from the P-CSCF to the origin of the response.",
		"Trace.more":               "Older messages were left out because of the limit.",
		"TraceMessage.bytes":       "The exact message, if it is not valid UTF-8.",

		"CallList.silent": silent, "CallRecordPage.silent": silent, "FailurePage.silent": silent, "Trace.silent": silent,
		"CallList.next": next, "CallRecordPage.next": next, "FailurePage.next": next, "UserPage.next": next, "SubscriberPage.next": next,
		"UserPage.prev": prev, "SubscriberPage.prev": prev,
		"BanList.silent":       "The nodes that did not answer.",
		"WebCallStatus.silent": "The number of proxies that did not answer.",

		"MissedCall.id":         "That of the message if there is one, else that of the call record.",
		"MissedCall.cause":      "unanswered, busy, abandoned, closed, voicemail or failed. Absent for a message without a call.",
		"MissedCall.waited":     "Seconds.",
		"MissedCall.marked_by":  "Who last marked it as done or open.",
		"MissedCallPage.open":   "The open ones on all pages.",
		"MissedCallPage.next":   next,
		"MissedCallPage.silent": silent,

		"SMS.state":            "waiting, delivered, expired, rejected or removed.",
		"SMS.reason":           "Why it waits, if that is known.",
		"SMS.report":           "It is a status report.",
		"SMSPage.waiting":      "The waiting ones on all pages.",
		"SMSPage.next":         next,
		"NewSMS.to":            "A subscriber's name or number.",
		"NewSMS.from":          "A subscriber, a number, or a name of up to 11 letters. Absent: Bellwether.",
		"NewSMS.valid_seconds": "From 60. Absent: 604800, the maximum.",
		"WebProxy.no_messages": "Why the proxy takes no messages of visitors. Absent if it does.",

		"WebCheck.echo":        "An extension or URI that sends the audio back. Absent: an agent must answer.",
		"WebCheck.no_calls":    "No agent is called.",
		"WebFinding.result":    "ok, warning, failed, or skipped if it was not tried.",
		"WebhookStatus.failed": "Requests that failed. Their events are sent again.",

		"PlanRequest.kind":        "One of: " + strings.Join(api.PlanKinds, ", ") + ".",
		"PlanRequest.target":      "A worker, node or controller.",
		"PlanRequest.to":          "The node that gets the leadership or an address. By default the cluster chooses.",
		"PlanRequest.worker_kind": "The kind of the worker to add.",
		"PlanRequest.node":        "The node of the worker to add.",
		"PlanRequest.off":         "Ends serve-alone.",
		"PlanRequest.force":       "Proceed even if users or calls may be lost.",
		"Plan.basis":              "The facts that the plan depends on. Pass it on unchanged.",
		"PlanResult.result":       outcome,
		"PlanResult.outage_ms":    "The longest time for which a group had no active worker.",
		"StepResult.result":       outcome,
		"PlanProgress.step":       "Counted from 1.",
		"PlanProgress.state":      fmt.Sprintf("%s, %s, %s, or the result of the step.", api.Requested, api.Draining, api.Switching),
		"Effects.users_exposed":   "Users who may have to register again.",

		"Identity.set":           "The number of the implicit registration set.",
		"Subscriber.revision":    "Changes with any change of the subscriber.",
		"NewSubscriber.keep":     "Keep the stored secrets that are not given. Only for PUT.",
		"NewSubscriber.was":      "Answer conflict unless the stored revision is this one. Only for PUT.",
		"NewSubscriber.line":     "The line number that errors name.",
		"Credentials.md5":        "MD5 of user:realm:password, in lower-case hex. The user is the IMPI in ha1, and its user part in short_ha1.",
		"Credentials.sha256":     "The same with SHA-256.",
		"AKA.k":                  "32 lower-case hex digits, as opc. amf has 4.",
		"UpdateOptions.numbers":  "tel URIs to add to the first registration set.",
		"NewBan.allow":           "Exempt the network from limits instead of banning it.",
		"NewBan.seconds":         "The duration. By default the ban lasts until it is removed.",
		"NewBan.force":           "Allow a ban of all addresses, or of a node.",
		"Setting.confirm_within": fmt.Sprintf("Revert the change unless it is confirmed within so many seconds, %d to %d.", api.MinConfirm, api.MaxConfirm),
		"Setting.was":            "Answer conflict unless the current value is this one.",
		"Setting.otherwise":      "The default value.",
		"Setting.words":          "The allowed values, unless it is a number from low to high.",
		"Grant.certificate":      "The SHA-256 of the certificate, in lower-case hex.",
		"BackupRequest.file":     "An absolute path that does not exist. By default the file is in backups in the data directory.",
		"BackupContents.lacks":   "Each missing part, with the cause. Absent if the backup is complete.",
		"Reload.pending":         "Changes that need a restart.",
		"AuditLog.fault":         "Where the hash chain is broken. Absent if it is intact.",
		"AgentGroup.strategy":    "One of: " + strings.Join(api.Strategies(), ", ") + ".",
		"MailboxChange.greeting": "A WAV file.",
		"AttendantChange.menu":   "The menu, a YAML file.",
		"AttendantChange.files":  "WAV files, by their names in the menu.",
	}
}
