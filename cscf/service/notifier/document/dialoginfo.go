package document

import (
	"encoding/xml"
	"fmt"
)

// DialogState is a state of RFC 4235 §3.7.1.
type DialogState string

// The states that a busy lamp tells apart.
const (
	Early      DialogState = "early"
	Confirmed  DialogState = "confirmed"
	Terminated DialogState = "terminated"
)

// Dialog is a call of the watched user. It has no Call-ID and no tags, with which a
// watcher could replace the call (RFC 3891).
type Dialog struct {
	ID        string      `cbor:"1,keyasint"`
	State     DialogState `cbor:"2,keyasint"`
	Recipient bool        `cbor:"3,keyasint,omitempty"` // the user was called
	Remote    string      `cbor:"4,keyasint,omitempty"` // identity of the other party; "": withheld

	// The names of the user and of the other party, if there is a Remote.
	LocalName  string `cbor:"5,keyasint,omitempty"`
	RemoteName string `cbor:"6,keyasint,omitempty"`
}

// DialogInfo returns a dialog information document (RFC 4235 §4).
func DialogInfo(version uint32, entity string, dialogs []Dialog) []byte {
	b := fmt.Appendf([]byte(xml.Header),
		`<dialog-info xmlns="urn:ietf:params:xml:ns:dialog-info" version="%d" state="full" entity="%s">`, version, escape(entity))
	for _, d := range dialogs {
		direction := "initiator"
		if d.Recipient {
			direction = "recipient"
		}
		b = fmt.Appendf(b, `<dialog id="%s" direction="%s"><state>%s</state>`, escape(d.ID), direction, escape(string(d.State)))
		if d.Remote != "" {
			b = fmt.Appendf(b, "<local>%s</local><remote>%s</remote>", identity(d.LocalName, entity), identity(d.RemoteName, d.Remote))
		}
		b = append(b, "</dialog>"...)
	}
	return append(b, "</dialog-info>\n"...)
}

// identity returns that element of a participant (RFC 4235 §4.1.6.1).
func identity(name, uri string) string {
	if name == "" {
		return "<identity>" + escape(uri) + "</identity>"
	}
	return `<identity display="` + escape(name) + `">` + escape(uri) + "</identity>"
}
