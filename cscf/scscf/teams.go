package scscf

import "slices"

// sharesMailbox reports whether the mailbox of an identity is a subscriber's own, or has the
// subscriber as a member. known is false until the voicemail worker has told the members.
func (c *CSCF) sharesMailbox(impi, identity string) (shares, known bool) {
	if impi == "" {
		return false, true
	}
	mailbox := c.mailboxOf(identity)
	if own := c.subscriberOf(identity) == impi; own || mailbox == "" {
		return own, true
	}
	members, known := c.summaries.Members(mailbox)
	return slices.ContainsFunc(members, func(member string) bool { return c.subscriberOf(member) == impi }), known
}

// keepsSummary reports whether a subscription to message-summary may go on. While the members
// are unknown, so are the messages.
func (c *CSCF) keepsSummary(impi, identity string) bool {
	shares, known := c.sharesMailbox(impi, identity)
	return shares || !known || c.mailboxOf(identity) == ""
}
