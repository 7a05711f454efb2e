package monitor

import (
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// mailboxAlarms returns an alarm for each mailbox that the report of a voicemail worker or a PN names.
func mailboxAlarms(u api.VoicemailStorage, node string) (out []api.Alarm) {
	for _, c := range []struct {
		alarm     alarm.Definition
		mailboxes []string
		one, more string
	}{
		{alarm.MailboxFull, u.FullMailboxes, "is full of unheard messages: callers are turned away", "are full"},
		{alarm.MailboxFilling, u.FillingMailboxes, "is nearly full of unheard messages", "are nearly full"},
		{alarm.MailboxUnheard, u.UnheardMailboxes, "has messages that nobody has heard within their retention", "have old unheard messages"},
		{alarm.MailboxExpiring, u.ExpiringMailboxes, "has unheard messages that will be deleted within a week", "have unheard messages that will be deleted"},
	} {
		for i, mailbox := range c.mailboxes[:min(len(c.mailboxes), api.MaxNamedMailboxes+1)] {
			name := strings.TrimPrefix(mailbox, "sip:")
			a := c.alarm.Alarm(name, node, fmt.Sprintf("the mailbox %s %s", name, c.one))
			if i == api.MaxNamedMailboxes {
				a = c.alarm.Alarm("", node, fmt.Sprintf("more than %d mailboxes %s", i, c.more))
				a.WhatToDo = "find them with 'bellwether voicemail list'"
			}
			out = append(out, a)
		}
	}
	return out
}
