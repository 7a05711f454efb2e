package scscf

import (
	"slices"
	"strings"

	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Some requests are addressed to the network although their Request-URI names a
// user. The S-CSCF answers them. An event package that package notifier does not
// serve gets 489 (RFC 6665 §4.2.1.1, RFC 3903 §6).

// networkEvents are the event packages whose notifier is a server.
var networkEvents = []string{
	"reg",              // RFC 3680
	"presence",         // RFC 3856
	"dialog",           // RFC 4235
	"message-summary",  // RFC 3842
	"ua-profile",       // RFC 6080
	"xcap-diff",        // RFC 5875
	"as-feature-event", // do not disturb and forwarding of desk phones
}

// isNetworkEvent reports whether the value of an Event header names one of
// networkEvents, or the watcher information of any package (RFC 3857).
func isNetworkEvent(event string) bool {
	name, _, _ := strings.Cut(event, ";")
	name = strings.ToLower(strings.TrimSpace(name))
	return slices.Contains(networkEvents, name) || strings.HasSuffix(name, ".winfo")
}

// localStatus is the response to a method that has no other recipient than the
// S-CSCF; 0 for a method that it does not answer.
func localStatus(method string) int {
	switch method {
	case "OPTIONS":
		return 200
	case "SUBSCRIBE", "NOTIFY", "PUBLISH":
		return 489
	}
	return 0
}

// addressedToNetwork reports whether a request for the home network is for no
// phone, whoever sends it.
func addressedToNetwork(m *sipmsg.Message) bool {
	if localStatus(m.Method()) == 0 {
		return false
	}
	event, _ := m.Value(sipmsg.Event)
	if m.Method() == "PUBLISH" || m.Method() == "SUBSCRIBE" && isNetworkEvent(event) {
		return true
	}
	u, err := sipmsg.ParseURI(m.RequestURI())
	return err == nil && u.User == ""
}

// recipients are the contacts that a request for a user is forked to. A phone
// does not receive its own SUBSCRIBE, which is for the user's other phones, and
// no phone receives the OPTIONS or NOTIFY that its user sends as a keep-alive.
func (c *CSCF) recipients(m *sipmsg.Message, s served) []contact {
	if localStatus(m.Method()) == 0 {
		return s.contacts
	}
	sender, _ := asserted(m)
	if _, own := s.profile.Identity(sender); !own {
		return s.contacts
	}
	if m.Method() != "SUBSCRIBE" {
		return nil
	}
	_, others := c.splitByPhone(s.contacts, c.recordedBinding(m))
	return others
}

// answerLocally answers a request whose method has a localStatus.
func answerLocally(r *transaction.Request) {
	r.ReplyStateless(localStatus(r.Message.Method()), "", func(resp *sipmsg.Message) {
		resp.Set(sipmsg.AllowEvents, notifier.AllowEvents)
	})
}
