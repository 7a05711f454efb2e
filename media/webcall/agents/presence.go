package agents

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"golang.org/x/net/html/charset"
)

// Presence is whether an agent takes calls.
type Presence string

// The values of Presence.
const (
	Open    Presence = "open"
	Busy    Presence = "busy" // callers wait for the agent
	Closed  Presence = "closed"
	Pending Presence = "pending" // the first NOTIFY is awaited
	Unknown Presence = "unknown" // there is no subscription, so the agent is simply called
)

// ParsePresence reads a PIDF document (RFC 3863) with the activities of RFC 4480. An
// empty document means that the agent has published nothing.
func ParsePresence(document []byte) Presence {
	decoder := xml.NewDecoder(bytes.NewReader(document))
	decoder.CharsetReader = charset.NewReaderLabel
	var open, busy, talking, away bool
	var element string
	for {
		token, err := decoder.Token()
		switch t := token.(type) {
		case xml.StartElement:
			element = t.Name.Local
			switch element {
			case "busy":
				busy = true
			case "on-the-phone": // some servers then also say closed
				talking = true
			case "away", "vacation", "holiday", "permanent-absence":
				away = true
			}
		case xml.EndElement:
			element = ""
		case xml.CharData:
			open = open || element == "basic" && strings.TrimSpace(string(t)) == "open"
		}
		switch {
		case err == nil:
		case !errors.Is(err, io.EOF):
			return Unknown
		case talking:
			return Busy
		case !open || away:
			return Closed
		case busy:
			return Busy
		default:
			return Open
		}
	}
}
