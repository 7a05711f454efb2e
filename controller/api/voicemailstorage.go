package api

// VoicemailStorage is the audio of mailboxes and attendants at the active voicemail worker, or at a PN.
type VoicemailStorage struct {
	Bytes    int64    `json:"bytes"`
	Limit    int64    `json:"limit_bytes"`               // from which callers are refused
	ByDisk   bool     `json:"limited_by_disk,omitempty"` // Limit is what the disk has room for
	Files    int      `json:"files"`
	Copies   int      `json:"copies"`                    // of the file that has the fewest, apart from missing and lost ones
	Nodes    []string `json:"nodes,omitempty"`           // of a cluster, that store the files
	Uncopied int      `json:"uncopied_files,omitempty"`  // that a node should have, and lacks
	Missing  int      `json:"missing_files,omitempty"`   // that only a node that is down can have
	Lost     int      `json:"lost_files,omitempty"`      // that no node has
	InMemory int64    `json:"in_memory_bytes,omitempty"` // of Bytes: not migrated to files yet
	Error    string   `json:"error,omitempty"`           // why copying or migration does not proceed

	Unmailed   int    `json:"unmailed_messages,omitempty"` // whose e-mail has failed, and is retried
	EmailError string `json:"email_error,omitempty"`       // the cause for one of them

	// The mailboxes that need attention, each in one list, sorted. The first list is cut after
	// MaxFullMailboxes, and each other after MaxNamedMailboxes + 1.
	FullMailboxes     []string `json:"full_mailboxes,omitempty"`     // that turn callers away
	FillingMailboxes  []string `json:"filling_mailboxes,omitempty"`  // that soon will
	UnheardMailboxes  []string `json:"unheard_mailboxes,omitempty"`  // with an unheard message beyond its retention
	ExpiringMailboxes []string `json:"expiring_mailboxes,omitempty"` // with an unheard message that will be deleted
}

// MaxNamedMailboxes is how many mailboxes of a list of VoicemailStorage have an alarm of their own.
const MaxNamedMailboxes = 25

// MaxFullMailboxes bounds a report. The check of public numbers needs all that are full.
const MaxFullMailboxes = 10_000

// Full reports whether callers are refused.
func (s VoicemailStorage) Full() bool { return s.Bytes >= s.Limit }

// NearlyFull reports whether 80 % or more are used.
func (s VoicemailStorage) NearlyFull() bool { return s.Bytes >= s.Limit-s.Limit/5 }
