package sdp

import (
	"bytes"

	"bellwether/cscf/sipmsg"
)

// staticMaps say no more than their payload types (RFC 3551 §6).
var staticMaps = [...]string{"0 PCMU/8000", "3 GSM/8000", "4 G723/8000", "8 PCMA/8000", "9 G722/8000", "13 CN/8000", "18 G729/8000"}

// DropStaticMaps removes the rtpmap attributes of static payload types from a message's first
// session description.
func DropStaticMaps(m *sipmsg.Message) {
	part, ok := Find(m)
	if !ok {
		return
	}
	text := part.Bytes()
	for _, value := range staticMaps {
		text = bytes.ReplaceAll(text, []byte("\na=rtpmap:"+value+"\r\n"), []byte("\n"))
	}
	part.Replace(m, text)
}
