package scscf_test

import (
	"context"
	"slices"
	"testing"

	"bellwether/cscf/hss"
)

// assignmentLog is an HSS that notes the types of its server assignments.
type assignmentLog struct {
	hss.HSS
	types []hss.AssignmentType
}

func (l *assignmentLog) ServerAssignment(q hss.ServerAssignment, reply func(hss.ServerAssignmentAnswer, error)) {
	l.types = append(l.types, q.Type)
	l.HSS.ServerAssignment(q, reply)
}

func TestDeregistrationByTheNetwork(t *testing.T) {
	run(t, "it is stored and the HSS is told once, although the P-CSCF does not answer", func(t *testing.T, b *bench) {
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>")
		log := &assignmentLog{HSS: b.hss}
		b.cfg.HSS, b.cfg.Query = log, b.i.Query
		for _, want := range []string{"1", "0"} {
			b.start()
			if got, err := b.r.Queries().Respond(context.Background(), []byte("deregister rejected alice")); string(got) != want || err != nil {
				t.Errorf("got %q, %v, want %s", got, err, want)
			}
		}
		if !slices.Equal(log.types, []hss.AssignmentType{8}) {
			t.Errorf("the HSS got the types %v, want 8", log.types)
		}
	})
}
