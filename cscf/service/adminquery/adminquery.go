// Package adminquery declares the queries that the admin API sends to the Diameter gateway, the
// voicemail worker, a web-call proxy and a pn worker, so that a controller need not import those.
// It has no code, and cannot fail.
package adminquery

import (
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

// maxWait outlasts a failover, and ends before the command line gives up on the node.
const maxWait = 2 * time.Second

// Identities are what ProbeHSS asks about. IMPI may be empty.
type Identities struct{ IMPU, IMPI string }

var (
	// ProbeHSS has the I-CSCF with the Diameter connections ask the outside HSS.
	ProbeHSS = role.Query[Identities, []api.HSSProbeStep]{Name: "probe", Encoding: role.Words, Idempotent: true, MaxWait: maxWait}
	// FetchUser has that I-CSCF store the profile of a canonical identity. The reply is "", or why
	// the HSS gives none; the error says that the HSS is unavailable.
	FetchUser = role.Query[string, string]{Name: "fetch", Encoding: role.JSON, Idempotent: true, MaxWait: maxWait}
	// DeregisterOutside has an I-CSCF send an RTR to another core; false if it is not connected to the user's S-CSCF.
	DeregisterOutside = role.Query[service.Deregistration, bool]{Name: "deregister", Encoding: role.Words, Idempotent: true, MaxWait: maxWait}

	// Media is for the group with the mailboxes. The user is canonical. The caller sets Idempotent by the operation.
	Media = role.Query[api.MediaQuery, api.MediaReply]{Name: "voicemail", Encoding: role.BareJSON, MaxWait: maxWait}
	// VerifyAudio asks whether the audio files have intact copies.
	VerifyAudio = role.Query[role.None, bool]{Name: "verify audio", Encoding: role.JSON, Idempotent: true}

	// WebCalls returns a proxy's part of the status.
	WebCalls = role.Query[role.None, api.WebCallStatus]{Name: api.WebCallQuery, Encoding: role.JSON, Idempotent: true}
	// WebProxy is WebCalls without calls and agents.
	WebProxy = role.Query[role.None, api.WebCallStatus]{Name: api.WebCallBriefQuery, Encoding: role.JSON, Idempotent: true}
	// EndWebCall takes a Call-ID or api.AllWebCalls, and lists the ended calls.
	EndWebCall = role.Query[string, api.WebCallStatus]{Name: "end", Encoding: role.JSONMember, Idempotent: true}
	// CheckWebCalls returns nil until the check has ended.
	CheckWebCalls = role.Query[api.WebCheckQuery, []api.WebFinding]{Name: "check", Encoding: role.JSONMember, Idempotent: true, MaxWait: maxWait}

	// Ring is for any pn worker. The caller sets Idempotent by the operation.
	Ring = role.Query[api.RingQuery, api.RingReply]{Name: "ring", Encoding: role.BareJSON, MaxWait: maxWait}
)
