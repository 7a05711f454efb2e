package state_test

import (
	"fmt"
	"testing"

	"bellwether/controller/state"
)

// crowd is the state of 100,000 users, each assigned to a P- and an S-CSCF.
func crowd(b *testing.B) *state.State {
	const users, batch = 100_000, 1000
	s := small(b)
	for i := range users / batch {
		cmds := make([]state.Command, 0, 3*batch)
		for j := range batch {
			u := fmt.Sprintf("user%d@home.example", i*batch+j)
			a, p := assign(u, 0), assign("sip:"+u, 0)
			a.RequestID, p.RequestID, p.Assign.Kind = "s"+u, "p"+u, state.PCSCF
			cmds = append(cmds, put(subscriber(u, "sip:"+u)), a, p)
		}
		s = apply(b, s, cmds...)
	}
	return s
}

// BenchmarkCopy is how long a process takes to get a copy of the state of 100,000
// users, each assigned to a P- and an S-CSCF: what it waits for when it starts.
func BenchmarkCopy(b *testing.B) {
	s := crowd(b)
	parts := make([]state.Update, 0, 256)
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			parts = parts[:0]
			for u, err := range state.SnapshotUpdates(s) {
				if err != nil {
					b.Fatal(err)
				}
				parts = append(parts, u)
			}
		}
	})
	b.Run("apply", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			var m state.Mirror
			for _, u := range parts {
				if err := m.Apply(u); err != nil {
					b.Fatal(err)
				}
			}
		}
		size := 0
		for _, u := range parts {
			size += len(u.Data)
		}
		b.ReportMetric(float64(size), "bytes/copy")
	})
}

// BenchmarkAssign is what each copy of the cluster state has to do for a user who
// registers and leaves, in batches as the leader makes them, among those of crowd.
func BenchmarkAssign(b *testing.B) {
	s := crowd(b)
	const batch = 256
	index := s.Index()
	for b.Loop() {
		for _, leave := range []bool{false, true} {
			cmds := make([]state.Command, batch)
			for i := range cmds {
				user := fmt.Sprintf("new%d@d", i)
				cmds[i].RequestID = fmt.Sprintf("%020d%d", index, i)
				if leave {
					cmds[i].Unassign = &state.Unassign{Kind: state.SCSCF, User: user, Group: 3}
				} else {
					cmds[i].Assign = &state.Assign{Kind: state.SCSCF, User: user, Hint: 3}
				}
			}
			raw, err := state.EncodeBatch(cmds)
			if err != nil {
				b.Fatal(err)
			}
			index++
			step, err := s.ApplyBatch(index, raw)
			if err != nil {
				b.Fatal(err)
			}
			s = step.State
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(2*batch), "ns/command")
}
