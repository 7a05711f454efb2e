package scscf

import (
	"bellwether/controller/state"
	"bellwether/cscf/encoding/cborenc"
	"bellwether/cscf/sipmsg/private"
)

// encode appends the dialogRecord of a set, by the keys of the fields' tags.
func (e *dialogSet) encode(b cborenc.Buffer) cborenc.Buffer {
	b = b.Map().Int(0, recordVersion).Number(1).Map().
		Text(1, e.CallID).Text(2, e.From).Text(3, e.To).Text(4, e.Called).Number(5).Map()
	for half, state := range e.Halves.all() {
		b = b.String(half).String(state)
	}
	b = b.End().Time(6, e.Started).Time(7, e.Heard).Time(8, e.Open).Int(9, int64(e.Sub))
	b = cborenc.Array(b, 10, e.Dialogs, (*dialog).encode).Text(11, e.Owner).Text(12, e.By).Text(13, e.Callee)
	if !e.PCSCF.empty() {
		b = b.Number(14).Map()
		for half, group := range e.PCSCF.all() {
			b = b.String(half).Number(uint64(group))
		}
		b = b.End()
	}
	b = b.Time(15, e.Deadline).Text(16, e.Bill).Text(17, e.BillHalf).Time(18, e.Answered).Text(19, e.Answerer)
	b = cborenc.Array(b, 20, e.Workers, func(id *string, b cborenc.Buffer) cborenc.Buffer { return b.String(*id) })
	b = b.Number(21).Map().Bool(1, e.Asked.UAC).Int(2, int64(e.Asked.Interval)).End()
	b = cborenc.Array(b.Bool(42, e.Relayed).Uint(22, uint64(e.Invite)).Uint(23, e.Branch).Text(70, e.Diverter), 24, e.Forks, (*fork).encode)
	b = e.UAC.encode(b.Number(25))
	b = e.Route.encode(e.UAS.encode(b.Number(26)).Bool(27, e.Masked).Bool(28, e.OtherLeg), 29)
	b = e.Caller.encode(b, 55).Int(51, int64(e.Upstream)).Text(52, e.FullCallID).Text(53, e.Cause).Bool(50, e.Emergency)
	b = b.Text(40, e.TrunkIn).Text(41, e.TrunkOut).Bool(54, e.OwnerExternal).Bool(56, e.CalleeExternal)
	b = b.Uint(57, uint64(e.OwnerHolder)).Uint(58, uint64(e.CalleeHolder))
	b = encodeCredential(b, 59, &e.OwnerCredential)
	b = encodeCredential(b, 60, &e.CalleeCredential).Bool(61, e.Callback)
	b = b.Text(43, string(e.NumbersIn)).Text(44, string(e.NumbersOut)).Text(45, e.AnsweredBy).Text(46, e.Dialled).Text(75, e.RingGroup).Text(76, e.MemberBill)
	if l := e.Leg; l != (private.Leg{}) {
		b = b.Number(77).Map().Text(1, l.ICID).Text(2, l.Parent).Text(3, l.Reason).Text(4, l.CalleeICID).Text(5, l.Transferor).Text(6, l.Withheld).End()
	}
	b = b.Bool(78, e.AfterRinging).Time(90, e.RecordExpiry)
	return cborenc.Array(b, 30, e.RemoteTargets, func(host *uint64, b cborenc.Buffer) cborenc.Buffer { return b.Number(*host) }).End().End()
}

func encodeCredential(b cborenc.Buffer, key uint64, c *state.Credential) cborenc.Buffer {
	if c.IsZero() {
		return b
	}
	return b.Bytes(key, c[:])
}

func (d *dialog) encode(b cborenc.Buffer) cborenc.Buffer {
	b = d.Route.encode(b.Map().Bytes(1, d.Tag[:]).Bool(2, d.Confirmed).Bool(3, d.Ended).Time(4, d.Until), 5)
	if r := d.Referral; r.Transferee != nil || r.Until != 0 {
		b = cborenc.Array(b.Number(10).Map(), 1, r.Transferee, func(name *string, b cborenc.Buffer) cborenc.Buffer { return b.String(*name) }).Int(2, r.Until).End()
	}
	return d.Callee.encode(b, 6).Uint(7, uint64(d.CallerCSeq)).Uint(8, uint64(d.CalleeCSeq)).Bool(9, d.ByeDue).End()
}

func (p endpoint) encode(b cborenc.Buffer, key uint64) cborenc.Buffer {
	if p == (endpoint{}) {
		return b
	}
	return b.Number(key).Map().Text(1, p.Tag).Text(2, p.Target).Text(3, p.Route).End()
}

func (r routeSet) encode(b cborenc.Buffer, key uint64) cborenc.Buffer {
	if r == (routeSet{}) {
		return b
	}
	return b.Number(key).Map().Uint(1, r.Hash).Bool(2, r.ToPeer).End()
}

func (f *fork) encode(b cborenc.Buffer) cborenc.Buffer {
	return b.Map().Uint(1, f.Branch).Text(2, f.Bill).Text(3, f.Called).Time(4, f.Started).Time(5, f.Answered).Text(6, f.Answerer).Text(7, f.ICID).End()
}

func (p party) encode(b cborenc.Buffer) cborenc.Buffer {
	return b.Map().Uint(1, p.Contact).Uint(2, p.Binding).Bool(3, p.Public).End()
}
