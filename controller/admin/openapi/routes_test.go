package openapi

import (
	"fmt"

	"bellwether/controller/api"
)

// route is a method and a path of the API. Its role is that in admintest.Calls.
type route struct {
	id, method, path string
	summary          string
	description      string
	params           []param
	request          any    // a value of the body's type; nil: there is no body
	example          string // of the body
	response         any
}

// lines is a body of NDJSON, with a value of the type of a line.
type lines struct{ of any }

// param is a query parameter.
type param struct {
	name, description string
	schema            object
	required          bool
	example           any
}

type section struct {
	tag    string
	routes []route
}

// empty is the response {}.
type empty struct{}

// nullable is a response that may be null.
type nullable struct{ of any }

const (
	alice    = `{"impi":"alice@example.org","realm":"example.org","identities":[{"uri":"sip:alice@example.org"}],"ha1":{"md5":"0123456789abcdef0123456789abcdef"}}`
	failover = `{"kind":"worker failover","target":"p1"}`
)

func required(name, description, example string) param {
	return param{name, description, object{"type": "string"}, true, example}
}

func optional(name, description, example string) param {
	return param{name, description, object{"type": "string"}, false, example}
}

func flagged(name, description string) param {
	return param{name, description, object{"type": "boolean", "default": false}, false, true}
}

func instant(name, description string) param {
	return param{name, description, object{"type": "string", "format": "date-time"}, false, "2026-01-01T12:00:00Z"}
}

func oneOf(name, description string, isRequired bool, values ...string) param {
	return param{name, description, object{"type": "string", "enum": values}, isRequired, values[0]}
}

func limit(byDefault, most int) param {
	return param{"limit", "The most entries to return.", object{"type": "integer", "minimum": 1, "maximum": most, "default": byDefault}, false, 10}
}

func sortBy(columns []string) param {
	var values []string
	for _, c := range columns {
		values = append(values, c, "-"+c)
	}
	return oneOf("sort", "The column to sort by. A leading - reverses the order.", false, values...)
}

func ownerKind(isRequired bool) param {
	return oneOf("kind", "The kind of owner.", isRequired, api.IFCOfAll, api.IFCOfUser, api.IFCOfSet, api.IFCOfPSI)
}

var ownerName = optional("name", "The user, the number of the set, or the PSI.", "alice")

func sections() []section {
	var (
		page    = limit(api.PageDefault, api.MaxPage)
		after   = param{name: "after", description: "The value of next in the previous page.", schema: object{"type": "string"}}
		before  = param{name: "before", description: "The value of prev in the following page, or end for the last page. Excludes after.", schema: object{"type": "string"}}
		match   = optional("match", "Only entries with this text in an identity, in any case.", "alice")
		worker  = optional("worker", "Only entries of this P-CSCF or S-CSCF.", "p1")
		impi    = required("impi", "The private identity.", "alice@example.org")
		replace = flagged("replace", "Replace an existing one instead of answering conflict.")
		alarm   = required("key", "The key of the alarm.", "out_of_sync:p1")
		setting = required("name", "The name of the setting.", "ha.giveback")
		trial   = instant("until", "Act only on the trial that ends at this time.")
		group   = required("name", "The name of the agent group.", "sales")
		user    = required("user", "A user as 1001, 1001@domain or a SIP URI.", "1001")
		number  = required("user", "The number of the attendant.", "100")
		message = required("id", "The id of the message.", "1")
		pn      = required("pn", "The address of the PN's ring port.", "192.0.2.1:7500")
	)
	const short = "A page may be short, or empty, and still have a next."
	return []section{{"cluster", []route{
		{id: "getStatus", method: "GET", path: api.PathStatus, summary: "Get the state of the cluster as this node sees it", response: api.Status{}},
		{id: "getHistory", method: "GET", path: api.PathHistory, summary: "Get rates and loads, one sample a second",
			description: fmt.Sprintf("A node keeps %d samples, in memory.", api.HistoryLength),
			params:      []param{instant("since", "Only later samples.")}, response: api.History{}},
		{id: "getArchive", method: "GET", path: api.PathArchive, summary: "Get the rates of the last hour, day or week",
			params: []param{oneOf("span", "How far to look back.", true, api.ArchiveSpans...)}, response: api.Archive{}},
		{id: "listIncidents", method: "GET", path: api.PathIncidents, summary: "List the incidents, the newest first", response: []api.Incident{}},
		{id: "watch", method: "GET", path: api.PathWatch, summary: "Stream changes",
			description: "The first event has the type status. The stream lasts until either side closes it. A slow reader gets changes merged.",
			response:    lines{api.Event{}}},
		{id: "listNodes", method: "GET", path: api.PathNodes, summary: "List the nodes", response: []api.Node{}},
		{id: "listWorkers", method: "GET", path: api.PathWorkers, summary: "List the workers", response: []api.Worker{}},
		{id: "getWorker", method: "GET", path: api.PathWorker, summary: "Get a worker", params: []param{required("id", "The id of the worker.", "p1")}, response: api.Worker{}},
		{id: "acknowledgeAlarm", method: "PUT", path: api.PathAlarm, summary: "Acknowledge an alarm", params: []param{alarm}, response: empty{}},
		{id: "unacknowledgeAlarm", method: "DELETE", path: api.PathAlarm, summary: "Withdraw the acknowledgement of an alarm", params: []param{alarm}, response: empty{}},
		{id: "getAudit", method: "GET", path: api.PathAudit, summary: "Get the audit log, the oldest entry first",
			params: []param{instant("since", "Only entries from this time on.")}, response: api.AuditLog{}},
	}}, {"plans", []route{
		{id: "makePlan", method: "POST", path: api.PathPlan, summary: "Compute what a failover, drain or other change would do",
			description: "Nothing is changed.", request: api.PlanRequest{}, example: failover, response: api.Plan{}},
		{id: "runPlan", method: "POST", path: api.PathRunPlan, summary: "Run a plan",
			description: "Send the request and the basis of a plan. A stale basis is a conflict. The plan continues if the client disconnects. " +
				"The last line has result or failed. Adding or removing a worker, removing a node or controller, a takeover and serve-alone need the role administrator.",
			request: api.PlanRun{}, example: `{"request":` + failover + `,"basis":{}}`, response: lines{api.PlanLine{}}},
	}}, {"calls", []route{
		{id: "listUsers", method: "GET", path: api.PathUsers, summary: "List the registered users", description: short,
			params: []param{match, worker, sortBy(api.UserColumns), after, before, page}, response: api.UserPage{}},
		{id: "deregisterUser", method: "POST", path: api.PathDeregister, summary: "End all registrations of a subscriber",
			params: []param{required("identity", "A public or private identity.", "sip:alice@example.org"), flagged("reregister", "Ask the phones to register again.")}, response: api.Deregistration{}},
		{id: "hangUp", method: "POST", path: api.PathHangUp, summary: "End a call, or the calls of a user or a trunk",
			request: api.HangUp{}, example: `{"user":"alice"}`, response: api.HangUpResult{}},
		{id: "listHSSPeers", method: "GET", path: api.PathHSSPeers, summary: "List the Diameter peers", response: api.HSSPeers{}},
		{id: "probeHSS", method: "GET", path: api.PathHSSProbe, summary: "Ask the outside HSS about an identity", response: api.HSSProbe{},
			params: []param{required("identity", "A public identity.", "sip:alice@example.org"), optional("impi", "The private identity.", "alice@example.org")}},
		{id: "getUser", method: "GET", path: api.PathUser, summary: "Get a registered user with its contacts",
			params: []param{required("identity", "A public identity.", "sip:alice@example.org")}, response: api.User{}},
		{id: "listCalls", method: "GET", path: api.PathCalls, summary: "List the calls in progress", description: short,
			params: []param{
				optional("match", "Only calls with this text in the Call-ID or an identity, in any case.", "alice"),
				oneOf("state", "Only calls in this state.", false, "trying", "ringing", "confirmed"), worker, sortBy(api.CallColumns), after, page,
			}, response: api.CallList{}},
		{id: "listCallRecords", method: "GET", path: api.PathCallRecords, summary: "List the records of ended calls, the newest first",
			params: []param{
				instant("since", "Only calls that ended from this time on."), instant("until", "Only calls that ended before this time."),
				optional("user", "The identity of either party, or its user part.", "alice"), optional("call", "A Call-ID.", "a84b4c76"), after, page,
			}, response: api.CallRecordPage{}},
		{id: "listFailures", method: "GET", path: api.PathFailures, summary: "List the requests that were answered 408 or 5xx, the newest first",
			params: []param{
				flagged("refused", "List 380, 4xx and 6xx instead, except 401, 408, 487 and 407 but to a BYE."),
				optional("match", "Only requests with this text in From, To, Call-ID, method or status.", "alice"), after, page,
			}, response: api.FailurePage{}},
		{id: "getTrace", method: "GET", path: api.PathTrace, summary: "Get the SIP messages of a call or a user",
			description: "Give either call or user. Credentials in the messages are masked.",
			params: []param{
				optional("call", "A Call-ID.", "a84b4c76"), {name: "user", description: "An identity.", schema: object{"type": "string"}},
				limit(api.TraceDefault, api.MaxTrace),
			}, response: api.Trace{}},
	}}, {"subscribers", []route{
		{id: "listSubscribers", method: "GET", path: api.PathSubscribers, summary: "List the subscribers", description: short,
			params: []param{match, sortBy(api.SubscriberColumns), after, before, page}, response: api.SubscriberPage{}},
		{id: "getSubscriber", method: "GET", path: api.PathSubscriber, summary: "Get a subscriber, without its secrets",
			params: []param{required("impi", "The private identity, or a public one.", "alice@example.org")}, response: api.Subscriber{}},
		{id: "putSubscriber", method: "PUT", path: api.PathSubscriber, summary: "Add or replace a subscriber",
			description: "The body needs the same impi, a realm, an identity, and a secret unless it has keep.",
			params:      []param{impi, replace}, request: api.NewSubscriber{}, example: alice, response: empty{}},
		{id: "deleteSubscriber", method: "DELETE", path: api.PathSubscriber, summary: "Remove a subscriber", params: []param{impi}, response: empty{}},
		{id: "deleteSubscribers", method: "DELETE", path: api.PathSubscribers, summary: "Remove the subscribers with these private identities",
			description: "Unknown identities are ignored.", request: []string{}, example: `["alice@example.org"]`, response: empty{}},
		{id: "importSubscribers", method: "POST", path: api.PathImport, summary: "Add or replace subscribers, all or none",
			description: fmt.Sprintf("At most %d lines and %d MiB.", api.MaxImport, api.MaxImportBytes>>20),
			request:     lines{api.NewSubscriber{}}, example: alice, response: api.ImportResult{}},
		{id: "mergeSubscribers", method: "POST", path: api.PathMerge, summary: "Add or update subscribers",
			description: fmt.Sprintf("A field that is left out keeps its stored value. At most %d lines. The last line of the response has result or failed.", api.MaxImport),
			params:      []param{flagged("dry_run", "Report the changes and store nothing.")},
			request:     lines{api.SubscriberUpdate{}}, example: `{"impi":"alice@example.org","numbers":["tel:+15550100"]}`, response: lines{api.MergeLine{}}},
		{id: "exportSubscribers", method: "GET", path: api.PathExport, summary: "Stream all subscribers, without their secrets", response: lines{api.Subscriber{}}},
	}}, {"bans", []route{
		{id: "listBans", method: "GET", path: api.PathBans, summary: "List the banned and the allowed networks", response: api.BanList{}},
		{id: "putBan", method: "PUT", path: api.PathBans, summary: "Ban a network, or exempt it from limits",
			request: api.NewBan{}, example: `{"prefix":"192.0.2.0/24","seconds":3600,"reason":"scanner"}`, response: api.Ban{}},
		{id: "deleteBan", method: "DELETE", path: api.PathBans, summary: "End a ban or an exemption",
			params: []param{required("prefix", "An address or a network.", "192.0.2.0/24")}, response: api.Unban{}},
	}}, {"settings", []route{
		{id: "listSettings", method: "GET", path: api.PathSettings, summary: "List the cluster-wide settings", response: []api.Setting{}},
		{id: "putSetting", method: "PUT", path: api.PathSettings, summary: "Change a setting",
			description: "Only name, value, was and confirm_within are read. An empty value restores the default.",
			request:     api.Setting{}, example: `{"name":"ha.giveback","value":"manual","confirm_within":60}`, response: api.Setting{}},
		{id: "confirmSetting", method: "POST", path: api.PathConfirm, summary: "Keep a value that is on trial", params: []param{setting, trial}, response: api.Setting{}},
		{id: "rollBackSetting", method: "POST", path: api.PathRollBack, summary: "Revert a value that is on trial", params: []param{setting, trial}, response: api.Setting{}},
	}}, {"access", []route{
		{id: "getAccess", method: "GET", path: api.PathAccess, summary: "Get the caller's name and role", response: api.Access{}},
		{id: "listGrants", method: "GET", path: api.PathGrants, summary: "List the grants of remote access", response: []api.Grant{}},
		{id: "putGrant", method: "PUT", path: api.PathGrants, summary: "Give a certificate a role",
			description: "bellwether access grant issues the certificate and makes this request.", request: api.Grant{},
			example:  `{"name":"alice","role":"operator","until":"2099-01-01T00:00:00Z","certificate":"` + fmt.Sprintf("%064d", 0) + `"}`,
			response: empty{}},
		{id: "deleteGrant", method: "DELETE", path: api.PathGrants, summary: "Revoke a grant", params: []param{required("name", "The name in the grant.", "alice")}, response: empty{}},
	}}, {"node", []route{
		{id: "getVersion", method: "GET", path: api.PathVersion, summary: "Get the version of this node", response: api.Version{}},
		{id: "createJoinToken", method: "POST", path: api.PathJoinToken, summary: "Create a token with which a machine joins the cluster",
			description: "Only a node with the CA key, such as a voter, makes tokens. The token is a secret.",
			request:     api.JoinTokenRequest{}, example: `{"node":"n4","role":"worker"}`, response: api.JoinToken{}},
		{id: "reload", method: "POST", path: api.PathReload, summary: "Reload the configuration file of this node", response: api.Reload{}},
		{id: "backUp", method: "POST", path: api.PathBackup, summary: "Write a backup of the cluster state to a file on this node",
			request: api.BackupRequest{}, example: `{}`, response: api.Backup{}},
		{id: "upgrade", method: "POST", path: api.PathUpgrade, summary: "Take, renew or release the lease of a rolling upgrade",
			description: "For bellwether cluster upgrade. A lease that another client holds is a conflict.",
			request:     api.Upgrade{}, example: `{"id":"c0ffee"}`, response: api.Upgrade{}},
		{id: "getProfile", method: "GET", path: api.PathProfile, summary: "Get a pprof profile of a process of this node",
			params: []param{
				oneOf("process", "The process.", true, api.FrontProcess, api.WorkerProcess), oneOf("kind", "The kind of profile.", true, "cpu", "heap", "goroutine"),
				required("for", "How long the CPU is sampled, at most 1m.", "10s"),
			}, response: api.Profile{}},
	}}, {"web calls", []route{
		{id: "getWebCalls", method: "GET", path: api.PathWebCalls, summary: "Get the web-call proxies, their calls and the agents", response: api.WebCallStatus{}},
		{id: "endWebCall", method: "DELETE", path: api.PathWebCall, summary: "Hang up a web call", description: "The response lists the calls that were ended.",
			params: []param{required("call_id", "A Call-ID, or * for all calls.", "*")}, response: api.WebCallStatus{}},
		{id: "listAgentGroups", method: "GET", path: api.PathAgentGroups, summary: "List the agent groups", response: []api.AgentGroup{}},
		{id: "getAgentGroup", method: "GET", path: api.PathAgentGroup, summary: "Get an agent group", params: []param{group}, response: api.AgentGroup{}},
		{id: "putAgentGroup", method: "PUT", path: api.PathAgentGroup, summary: "Add or replace an agent group", description: "A field that is left out has its default.",
			params: []param{replace}, request: api.AgentGroup{}, example: `{"name":"sales","agents":["sip:1001@example.org"]}`, response: empty{}},
		{id: "deleteAgentGroup", method: "DELETE", path: api.PathAgentGroup, summary: "Remove an agent group", params: []param{group}, response: empty{}},
	}}, {"filter criteria", []route{
		{id: "listIFCs", method: "GET", path: api.PathIFC, summary: "List filter criteria", description: "With an owner: the criteria that apply to it, in the order of evaluation. Without: a page of all.",
			params: []param{ownerKind(false), ownerName, after}, response: api.IFCList{}},
		{id: "addIFC", method: "POST", path: api.PathIFC, summary: "Add a criterion or a shared set", description: "All conditions must hold. The word not at the start of one negates it.",
			request: api.NewIFC{}, example: `{"owner":{"kind":"user","name":"alice"},"server":"sip:192.0.2.7","methods":"INVITE","cases":"orig"}`, response: api.IFCChange{}},
		{id: "removeIFC", method: "DELETE", path: api.PathIFC, summary: "Remove criteria or a shared set", description: "Takes one of priority, use_set and everything.",
			request: api.IFCRemoval{}, example: `{"owner":{"kind":"user","name":"alice"},"everything":true}`, response: api.IFCChange{}},
		{id: "exportIFC", method: "GET", path: api.PathIFCXML, summary: "Get an owner's criteria as XML", params: []param{ownerKind(true), ownerName}, response: api.IFCExport{}},
		{id: "importIFC", method: "PUT", path: api.PathIFCXML, summary: "Replace criteria with those of an XML file", description: "Without an owner, the file is an IMSSubscription, which also replaces the identities.",
			request: api.IFCImport{}, example: `{"owner":{"kind":"set","name":"1"},"file":"PFNlcnZpY2VQcm9maWxlLz4="}`, response: api.IFCChange{}},
		{id: "checkIFC", method: "POST", path: api.PathIFCCheck, summary: "Evaluate criteria for a SIP request",
			request: api.IFCQuery{}, example: `{"owner":{"kind":"all"},"request":"SU5WSVRFIHNpcDpib2JAZXhhbXBsZS5vcmc="}`, response: api.IFCCheck{}},
	}}, {"dial plan", []route{
		{id: "listTrunks", method: "GET", path: api.PathTrunks, summary: "List the trunks with their state", response: []api.Trunk{}},
		{id: "getTrunk", method: "GET", path: api.PathTrunk, summary: "Get a trunk", params: []param{required("name", "The name of a trunk.", "acme")}, response: api.Trunk{}},
		{id: "testTrunk", method: "POST", path: api.PathTrunkTest, summary: "Resolve, probe and register a trunk now", params: []param{required("name", "The name of a trunk.", "acme")}, response: api.Trunk{}},
		{id: "putTrunk", method: "PUT", path: api.PathTrunk, summary: "Add or replace a trunk",
			request: api.TrunkChange{}, example: `{"settings":{"name":"pbx","server":"192.0.2.7","probe_seconds":30}}`, response: api.DialPlanResult{}},
		{id: "removeTrunk", method: "DELETE", path: api.PathTrunk, summary: "Remove a trunk",
			request: api.TrunkRemoval{}, example: `{"name":"acme","force":true}`, response: api.DialPlanResult{}},
		{id: "listRoutes", method: "GET", path: api.PathRoutes, summary: "List the routes",
			params: []param{optional("match", "A text in the match, source or target.", "+49"), after, page}, response: api.RoutePage{}},
		{id: "putRoutes", method: "PUT", path: api.PathRoutes, summary: "Add or replace routes",
			request: api.RouteChange{}, example: `{"routes":[{"match":"+44","trunk":"acme"}]}`, response: api.DialPlanResult{}},
		{id: "importRoutes", method: "POST", path: api.PathRouteImport, summary: "Add or replace many routes, with progress",
			description: "A dry run lists the changes. The last line of the response has result or failed.",
			request:     api.RouteImport{}, example: `{"routes":[{"match":"+33","trunk":"acme"}],"dry_run":true}`, response: lines{api.RouteImportLine{}}},
		{id: "removeRoutes", method: "DELETE", path: api.PathRoutes, summary: "Remove routes",
			request: api.RouteRemoval{}, example: `{"route":{"match":"+49"}}`, response: api.DialPlanResult{}},
		{id: "explainRoute", method: "POST", path: api.PathExplain, summary: "Evaluate the dial plan for a call",
			request: api.RouteQuery{}, example: `{"number":"030 1234567","from":"alice"}`, response: api.Explanation{}},
		{id: "listCallers", method: "GET", path: api.PathCallers, summary: "List classes and caller ids",
			params: []param{optional("user", "One user. Absent: all with their own settings.", "alice")}, response: []api.Caller{}},
		{id: "setCaller", method: "PUT", path: api.PathCallers, summary: "Set a user's class or caller id",
			request: api.CallerChange{}, example: `{"user":"alice","class":"international"}`, response: api.DialPlanResult{}},
	}}, {"voicemail", []route{
		{id: "getMailbox", method: "GET", path: api.PathMailbox, summary: "Get a mailbox with the list of its messages", params: []param{user}, response: api.Mailbox{}},
		{id: "putMailbox", method: "PUT", path: api.PathMailbox, summary: "Create or change a mailbox", description: "A field that is left out keeps its value.",
			params: []param{user}, request: api.MailboxChange{}, example: `{"ring_seconds":20}`, response: api.Mailbox{}},
		{id: "deleteMailbox", method: "DELETE", path: api.PathMailbox, summary: "Remove a mailbox with its messages", params: []param{user}, response: empty{}},
		{id: "getVoiceMessage", method: "GET", path: api.PathVoiceMessage, summary: "Get a recording, as a WAV file in base64", params: []param{user, message}, response: []byte{}},
		{id: "deleteVoiceMessage", method: "DELETE", path: api.PathVoiceMessage, summary: "Delete a recording", params: []param{user, message}, response: empty{}},
		{id: "getAttendant", method: "GET", path: api.PathAttendant, summary: "Get an auto-attendant", params: []param{number}, response: api.Attendant{}},
		{id: "putAttendant", method: "PUT", path: api.PathAttendant, summary: "Replace the menu and the prompts of an auto-attendant",
			params: []param{number}, request: api.AttendantChange{}, response: api.Attendant{}},
		{id: "deleteAttendant", method: "DELETE", path: api.PathAttendant, summary: "Remove an auto-attendant", params: []param{number}, response: empty{}},
	}}, {"ring", []route{
		{id: "getRing", method: "GET", path: api.PathRing, summary: "Get the PNs of the P2P-SIP ring beside the cluster", response: api.Ring{}},
		{id: "listVirtualNodes", method: "GET", path: api.PathVirtualNodes, summary: "List the virtual nodes of a PN with their finger tables", params: []param{pn}, response: nullable{[]api.VirtualNode{}}},
		{id: "lookUpRingUser", method: "GET", path: api.PathRingUser, summary: "Look a user up in the ring", params: []param{user}, response: api.RingUser{}},
		{id: "leaveRing", method: "POST", path: api.PathRingLeave, summary: "Make a PN hand its users over and stop",
			params: []param{pn, flagged("force", "Leave even if this is the last super node.")}, response: nullable{empty{}}},
		{id: "promotePN", method: "POST", path: api.PathRingPromote, summary: "Make an ordinary node a super node", params: []param{pn}, response: nullable{empty{}}},
	}}}
}
