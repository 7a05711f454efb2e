package pdu

import (
	"slices"
	"time"
)

// The first octet of a TPDU (TS 23.040 §9.2.3).
const (
	mtiMask    = 3
	mtiDeliver = 0
	mtiSubmit  = 1
	mtiCommand = 2 // from a handset
	mtiStatus  = 2 // to one

	noMoreMessages = 0x04
	statusReport   = 0x20
	hasHeader      = 0x40
)

// Submit is an SMS-SUBMIT.
type Submit struct {
	Reference   byte // TP-MR
	To          Address
	WantsReport bool
	Validity    time.Duration // 0: the centre's
	Content
}

// ParseSubmit reads the TPDU of a handset's RP-DATA.
func ParseSubmit(tpdu []byte, now time.Time) (Submit, error) {
	r := reader{rest: tpdu}
	first := r.byte()
	if first&mtiMask == mtiCommand {
		return Submit{}, NotImplemented
	}
	s := Submit{Reference: r.byte(), To: r.address(), WantsReport: first&statusReport != 0}
	s.Content = Content{HasHeader: first&hasHeader != 0, Protocol: r.byte(), Coding: r.byte()}
	s.Validity = r.validity(first>>3&3, now)
	if r.userData(&s.Content); r.bad || first&mtiMask != mtiSubmit {
		return Submit{}, IncorrectMessage
	}
	return s, nil
}

// Deliver is an SMS-DELIVER.
type Deliver struct {
	From     Address
	At       time.Time
	Reported bool // the sender gets a status report
	Content
}

// Encode returns the TPDU.
func (d Deliver) Encode() []byte {
	first := byte(mtiDeliver | noMoreMessages)
	if d.Reported {
		first |= statusReport
	}
	if d.HasHeader {
		first |= hasHeader
	}
	return slices.Concat([]byte{first}, d.From, appendTime([]byte{d.Protocol, d.Coding}, d.At), []byte{d.Length}, d.Data)
}

// ParseDeliver reads what Encode wrote.
func ParseDeliver(tpdu []byte) (Deliver, error) {
	r := reader{rest: tpdu}
	first := r.byte()
	d := Deliver{From: r.address(), Reported: first&statusReport != 0}
	d.Content = Content{HasHeader: first&hasHeader != 0, Protocol: r.byte(), Coding: r.byte()}
	d.At = r.time()
	if r.userData(&d.Content); r.bad || first&mtiMask != mtiDeliver {
		return Deliver{}, IncorrectMessage
	}
	return d, nil
}

// Status is a TP-Status (§9.2.3.15).
type Status byte

// The statuses in use. All are final.
const (
	Received    Status = 0x00
	RemoteError Status = 0x40
	Expired     Status = 0x46
	Deleted     Status = 0x48 // by the centre's administration
)

// BeginReport returns the part of an SMS-STATUS-REPORT that is known when the centre takes s.
func (s Submit) BeginReport(at time.Time) []byte {
	return appendTime(append([]byte{mtiStatus | noMoreMessages, s.Reference}, s.To...), at)
}

// EndReport completes a copy of the result of BeginReport.
func EndReport(begun []byte, status Status, at time.Time) []byte {
	return append(appendTime(slices.Clone(begun), at), byte(status))
}
