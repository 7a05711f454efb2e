package ibcf

import (
	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/ua/dialog"
)

// legFields is a leg without its methods.
type legFields leg

// storedLeg has the dialog under the names with which it is stored. The Call-ID is the call's.
type storedLeg struct {
	legFields
	Local, Remote, LocalTag, RemoteTag, Target string
	Routes                                     []string
	CSeq, RemoteCSeq                           uint32
}

// MarshalCBOR implements cbor.Marshaler.
func (g *leg) MarshalCBOR() ([]byte, error) {
	return cbor.Marshal(storedLeg{legFields(*g), g.From, g.To, g.LocalTag, g.RemoteTag, g.Target, g.Routes, g.CSeq, g.RemoteCSeq})
}

// UnmarshalCBOR implements cbor.Unmarshaler.
func (g *leg) UnmarshalCBOR(data []byte) error {
	var s storedLeg
	err := decoder.Unmarshal(data, &s)
	*g = leg(s.legFields)
	g.Dialog = dialog.Dialog{
		From: s.Local, To: s.Remote, LocalTag: s.LocalTag, RemoteTag: s.RemoteTag, Target: s.Target, Routes: s.Routes,
		CSeq: s.CSeq, RemoteCSeq: s.RemoteCSeq,
	}
	return err
}
