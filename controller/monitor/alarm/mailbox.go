package alarm

import "time"

// The codes of single mailboxes. A message that was mailed counts as heard.
var (
	MailboxFull = define(Definition{Code: "mailbox_full", About: "mailbox", Severity: Warning,
		Means: "a mailbox is at its limit, and none of its messages is heard or mailed, so callers are turned away",
		Do:    "have its user listen, or mail its messages with 'bellwether voicemail set SUBJECT --email ADDRESS', or raise its --max-messages"})
	MailboxFilling = define(Definition{Code: "mailbox_filling", About: "mailbox", Severity: Warning, After: 5 * time.Second,
		Means: "messages that are neither heard nor mailed take 80 % of a mailbox, or all of it but one place",
		Do:    MailboxFull.Do})
	MailboxUnheard = define(Definition{Code: "mailbox_unheard", About: "mailbox", Severity: Warning, After: time.Minute,
		Means: "a message was neither heard nor mailed within its retention; it stays until it is",
		Do:    "have its user listen, or mail its messages with 'bellwether voicemail set SUBJECT --email ADDRESS'; 'bellwether voicemail show SUBJECT' lists them"})
	MailboxExpiring = define(Definition{Code: "mailbox_expiring", About: "mailbox", Severity: Warning, After: 5 * time.Second,
		Means: "messages that are neither heard nor mailed will be deleted within a week: their mailbox is set aside, or the store cannot extend them",
		Do:    "give them to a user with 'bellwether voicemail restore SUBJECT --to USER', or discard them with 'bellwether voicemail remove SUBJECT'; if the mailbox is not set aside, have its user listen"})
)

// Mailboxes lists those codes.
var Mailboxes = []Definition{MailboxFull, MailboxFilling, MailboxUnheard, MailboxExpiring}
