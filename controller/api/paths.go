package api

// Paths of the API. Names that may hold any character travel as query values.
const (
	PathStatus      = "/v1/status"
	PathVersion     = "/v1/version"
	PathNodes       = "/v1/nodes"
	PathWorkers     = "/v1/workers"
	PathWorker      = "/v1/worker"            // ?id=
	PathUsers       = "/v1/users"             // ?match=&worker=&after=&before=&limit=
	PathUser        = "/v1/user"              // ?identity=
	PathCalls       = "/v1/calls"             // ?match=&state=&worker=&newest=&after=&limit=
	PathSubscribers = "/v1/subscribers"       // ?match=&after=&before=&limit=
	PathSubscriber  = "/v1/subscriber"        // ?impi= ; GET, PUT (&replace=true), DELETE
	PathImport      = "/v1/import"            // POST, one NewSubscriber a line
	PathMerge       = "/v1/import/merge"      // POST ?dry_run=, one SubscriberUpdate a line: one MergeLine a line
	PathExport      = "/v1/export"            // one Subscriber a line
	PathWatch       = "/v1/watch"             // one Event a line
	PathReload      = "/v1/reload"            // POST
	PathBans        = "/v1/bans"              // GET, PUT a NewBan, DELETE ?prefix=
	PathPlan        = "/v1/plan"              // POST a PlanRequest: a Plan
	PathRunPlan     = "/v1/plan/run"          // POST a PlanRun: one PlanLine a line
	PathCallRecords = "/v1/call-records"      // ?since= ?until= in RFC 3339, ?user= ?call= ?after= ?limit=
	PathFailures    = "/v1/failures"          // ?refused= ?match= ?after= ?limit=: a FailurePage
	PathBackup      = "/v1/backup"            // POST a BackupRequest: a Backup; GET: a BackupProgress
	PathAudit       = "/v1/audit"             // ?since= in RFC 3339
	PathSettings    = "/v1/settings"          // GET, PUT a Setting: an empty value is its default
	PathConfirm     = "/v1/settings/confirm"  // POST ?name= &until=: the Setting, which stays
	PathRollBack    = "/v1/settings/rollback" // POST ?name= &until=: the Setting as it was before
	PathTrace       = "/v1/trace"             // ?call= or ?user=, &limit=: a Trace
	PathAccess      = "/v1/access"            // an Access
	PathGrants      = "/v1/grants"            // GET, PUT a Grant, DELETE ?name=
	PathProfile     = "/v1/profile"           // ?process= &kind= &for=, a duration as 10s: a Profile
	PathAlarm       = "/v1/alarm"             // PUT and DELETE ?key=: acknowledge, and take that back
	PathWebCalls    = "/v1/webcall/status"    // a WebCallStatus
	PathWebCall     = "/v1/webcall/call"      // DELETE ?call_id= ; a WebCallStatus with the calls that were ended
	PathAgentGroups = "/v1/webcall/groups"    // every AgentGroup
	PathAgentGroup  = "/v1/webcall/group"     // GET and DELETE ?name= ; PUT an AgentGroup (?replace=true)
)

// The paths of the media server. Each takes ?user=, which is also an attendant's number.
const (
	PathMailbox      = "/v1/voicemail/mailbox" // GET a Mailbox, PUT a MailboxChange, DELETE
	PathVoiceMessage = "/v1/voicemail/message" // &id= : GET a WAV file as a JSON string in base64, DELETE
	PathAttendant    = "/v1/attendant"         // GET an Attendant, PUT an AttendantChange, DELETE
)

// MaxPage is the largest limit of a list of calls, subscribers or users.
const MaxPage = 1000

// Limits of an import.
const (
	MaxImport      = 200_000  // subscribers
	MaxImportBytes = 64 << 20 // of JSON
)
