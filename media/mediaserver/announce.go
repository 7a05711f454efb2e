package mediaserver

import (
	"net/url"

	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

const maxAnnouncedDigits = 32

var announcements = map[service.Announcement]prompt.Prompt{
	service.ForwardingOn:    prompt.ForwardingOn,
	service.ForwardingOff:   prompt.ForwardingOff,
	service.DoNotDisturbOn:  prompt.DoNotDisturbOn,
	service.DoNotDisturbOff: prompt.DoNotDisturbOff,
	service.Activated:       prompt.Activated,
	service.Deactivated:     prompt.Deactivated,
	service.InvalidNumber:   prompt.InvalidNumber,
	service.Unavailable:     prompt.Unavailable,
}

// announce returns the dialogue for a service.AnnouncementURI, or 404 (RFC 4240 §3.1).
func announce(u sipmsg.URI) (func(ivr.Call), int) {
	name, _ := u.Params.Value("play")
	announcement, known := announcements[service.Announcement(name)]
	if !known {
		return nil, 404
	}
	escaped, _ := u.Params.Value("digits")
	digits, _ := url.PathUnescape(escaped)
	return func(c ivr.Call) {
		c.Say(announcement)
		c.Say(prompt.Digits(digits[:min(len(digits), maxAnnouncedDigits)])...)
	}, 0
}
