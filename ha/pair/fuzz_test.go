package pair

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"
)

func FuzzDecode(f *testing.F) {
	d := Data{Group: 1, Epoch: 2, Stream: 3, For: Session{4, 5}, Prev: 0, Last: 9, Items: []Item{
		{Kind: Check, Epoch: 2, Value: appendDigests(nil, new(Digests))},
		{Kind: Begin, Bucket: 7, Epoch: 2},
		{Kind: Put, Key: "reg/alice", Epoch: 2, Expires: 1 << 60, Value: []byte("v")},
		{Kind: End, Bucket: 7, Epoch: 2},
		{Kind: Delete, Key: "reg/bob", Epoch: 2},
	}}
	a := Ack{Group: 1, Epoch: 2, Stream: 3, Session: Session{4, 6}, Pos: 5, Checked: 1, Differ: Set{1, 2, 3, 4}, Gap: true}
	head := AppendHeader(nil, 1, 2)
	f.Add(head)
	f.Add(AppendData(bytes.Clone(head), &d))
	f.Add(AppendAck(AppendRefusal(bytes.Clone(head), Refusal{1, 9}), &a))
	f.Add(AppendCheckpoint(bytes.Clone(head), Checkpoint{1, 2, 3, 4, Position{2, 5, 6}, Position{1, 7, 8}}))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Decode(b, 1)
		if err != nil {
			if !errors.Is(err, ErrVersion) && !errors.Is(err, ErrCluster) && !errors.Is(err, ErrMessage) {
				t.Fatalf("error %v", err)
			}
			return
		}
		out := AppendHeader(nil, 1, m.Instance)
		r := NewReceiver(2, func() Session { return Session{4, 5} })
		s := NewSender(time.Unix(1, 0), 2, true, true, func() uint64 { return 3 })
		h := newRecords()
		for i := range m.Data {
			out = AppendData(out, &m.Data[i])
			r.Data(&m.Data[i], h)
		}
		for i := range m.Acks {
			out = AppendAck(out, &m.Acks[i])
			s.Ack(time.Unix(1, 0), &m.Acks[i], h)
			s.Next(time.Unix(1, 0), 1, WindowBytes)
		}
		for _, x := range m.Refusals {
			out = AppendRefusal(out, x)
			s.Refused(x.Epoch)
		}
		for _, c := range m.Checkpoints {
			out = AppendCheckpoint(out, c)
		}
		again, err := Decode(out, 1)
		if err != nil || len(again.Data) != len(m.Data) || len(again.Acks) != len(m.Acks) || len(again.Refusals) != len(m.Refusals) || !slices.Equal(again.Checkpoints, m.Checkpoints) {
			t.Fatalf("read again: %+v, %v", again, err)
		}
	})
}

// Bad input (a bad replication message): a message that is truncated, or from another cluster or
// protocol version, is refused.
func TestForeignMessagesAreRefused(t *testing.T) {
	a := Ack{Group: 1}
	good := AppendAck(AppendHeader(nil, Tag("one"), 2), &a)
	newer := bytes.Clone(good)
	newer[0]++
	for name, tt := range map[string]struct {
		b    []byte
		tag  uint64
		want error
	}{
		"ours":                         {good, Tag("one"), nil},
		"another cluster":              {good, Tag("two"), ErrCluster},
		"a newer protocol":             {newer, Tag("one"), ErrVersion},
		"nothing":                      {nil, Tag("one"), ErrVersion},
		"cut short":                    {good[:len(good)-1], Tag("one"), ErrMessage},
		"a section of an unknown type": {append(bytes.Clone(good), 99, 0, 0, 0, 1, 'x'), Tag("one"), nil},
	} {
		if _, err := Decode(tt.b, tt.tag); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}
