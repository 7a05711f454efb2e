package alarm

import "time"

// The codes of the storage of mailboxes and attendants.
var (
	VoicemailLow = define(Definition{Code: "voicemail_storage_low", Severity: Warning, After: 5 * time.Second,
		Means: "audio takes 80 % of voicemail.storage_mb, or of the room on the disk",
		Do:    "delete messages, or raise voicemail.storage_mb and provide the disk space on each node with a voicemail worker"})
	VoicemailFull = define(Definition{Code: "voicemail_storage_full", Severity: Critical,
		Means: "audio has reached voicemail.storage_mb, or the room on the disk, so callers cannot leave messages",
		Do:    VoicemailLow.Do})
	VoicemailRefused = define(Definition{Code: "voicemail_calls_refused", About: "node", Severity: Warning,
		Means: "within the last 10 minutes a call to a mailbox, an attendant or a room was refused, because a voicemail worker or a PN had as many as it takes",
		Do:    "raise voicemail.max_calls on node NODE and restart it, or add a voicemail worker on another node"})
	VoicemailEmail = define(Definition{Code: "voicemail_email_failing", Severity: Warning, After: time.Minute,
		Means: "voice messages cannot be sent by e-mail; they stay in their mailboxes, and are retried",
		Do:    "run 'bellwether voicemail test-email ADDRESS', and correct the mail server's settings or the mailbox's addresses"})
	VoicemailOneCopy = define(Definition{Code: "voicemail_one_copy", Severity: Warning, After: 30 * time.Second,
		Means: "messages are stored on one node only: the voicemail worker has no standby in sync, or audio cannot be copied; not raised in a single-node cluster",
		Do:    "check the standby's node, and the disks of all voicemail nodes; if there is no standby, add one with 'bellwether worker add'"})
	AudioMissing = define(Definition{Code: "voicemail_audio_missing", Severity: Warning, After: 10 * time.Second,
		Means: "some messages, greetings or prompts cannot be played, because only a node that is down can have their audio",
		Do:    "start the nodes that are down; the audio is then copied from there"})
	AudioLost = define(Definition{Code: "voicemail_audio_lost", Severity: Critical, After: 5 * time.Second,
		Means: "the audio of some messages, greetings or prompts is missing or damaged on every node",
		Do:    "find the mailboxes by 'audio is lost' in the log of the active voicemail worker; restore a backup, or delete the messages and set greetings and attendants again"})
)
