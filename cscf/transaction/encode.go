package transaction

import (
	"strings"

	"bellwether/cscf/encoding/cborenc"
)

// encode writes the fields by the keys of their tags.
func (rec *record) encode() []byte {
	size := len(rec.Request) + 128
	for i := range rec.Live {
		size += len(rec.Live[i].Message) + rec.Live[i].Hidden.size() + 96
	}
	if a := rec.Accepted; a != nil {
		size += len(a.CallID) + len(a.Branch) + a.Hidden.size()
	}
	b := make(cborenc.Buffer, 0, size).Map().Int(0, int64(rec.V)).Bytes(1, rec.Request)
	b = rec.From.encode(b.Number(2)).Int(3, int64(rec.Targets))
	b = cborenc.Array(b, 4, rec.Live, (*keptBranch).encode)
	b = cborenc.Array(b, 5, rec.Waiting, (*keptGroup).encode)
	b = cborenc.Array(b, 6, rec.Finals, (*keptFinal).encode)
	b = b.Bool(7, rec.Cancelled).Text(8, strings.ToValidUTF8(rec.Reason, "?")).Bool(9, rec.Answered).
		Uint(10, rec.Number).Bool(11, rec.Forked).Int(12, rec.Until)
	if a := rec.Accepted; a != nil {
		b = a.Hidden.encode(b.Number(13).Map().Bytes(1, a.CallID).Text(2, a.Branch), 3).End()
	}
	return b.End()
}

func (k *keptBranch) encode(b cborenc.Buffer) cborenc.Buffer {
	b = k.To.encode(b.Map().Bytes(1, k.Message).Number(2)).Int(3, k.Ring).Bool(4, k.Cancelled).Bool(5, k.TimedOut).
		Text(6, strings.ToValidUTF8(k.Reason, "?")).Int(7, int64(k.Index)).Bool(8, k.Short)
	return k.Hidden.encode(b, 9).Bytes(10, k.Tag).End()
}

// encode writes h, unless it is nil, as a field.
func (h *hidden) encode(b cborenc.Buffer, field uint64) cborenc.Buffer {
	if h == nil {
		return b
	}
	return b.Number(field).Map().Bytes(1, []byte(h.Vias)).Bytes(2, []byte(h.Routes)).Bytes(3, []byte(h.Shown)).End()
}

func (h *hidden) size() int {
	if h == nil {
		return 0
	}
	return len(h.Vias) + len(h.Routes) + len(h.Shown) + 16
}

func (k *keptGroup) encode(b cborenc.Buffer) cborenc.Buffer {
	return cborenc.Array(b.Map().Int(1, int64(k.Index)), 2, k.Targets, (*keptTarget).encode).End()
}

func (k *keptTarget) encode(b cborenc.Buffer) cborenc.Buffer {
	return k.To.encode(b.Map().Bytes(1, k.Message).Number(2)).Bool(3, k.Short).End()
}

func (k *keptFinal) encode(b cborenc.Buffer) cborenc.Buffer {
	return k.To.encode(b.Map().Int(1, int64(k.Status)).Bytes(2, k.Message).Number(3)).Bytes(4, k.Ack).End()
}

func (a keptAt) encode(b cborenc.Buffer) cborenc.Buffer {
	b = b.Map().Uint(1, uint64(a.Group))
	if f := a.Flow; f != nil {
		local, _ := f.Local.AppendBinary(make([]byte, 0, 32)) // never fails
		remote, _ := f.Remote.AppendBinary(make([]byte, 0, 32))
		b = b.Number(2).Map().String("Node").String(f.Node).String("Transport").Number(uint64(f.Transport)).
			String("Local").Binary(local).String("Remote").Binary(remote).String("Conn").Number(f.Conn).End()
	}
	return b.End()
}
