package backend

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/missed"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/cdr/replica"
)

func (s *Backend) newMissedList() *missed.List {
	return missed.New(missed.Config{
		Caller: s.Caller, Audit: s.Record, Log: s.cfg.Log,
		Catalog: func(ctx context.Context) *replica.Catalog {
			_, led := s.cfg.Controller.Leader()
			return replica.NewMissedCatalog(ctx, s.cfg.Controller.State(), led, s.askReplica)
		},
		Store: func(ctx context.Context, node string, line []byte) error {
			_, err := s.cfg.Hub.AskNode(ctx, rpc.NodeMsg{Node: node, Service: replica.MissedService, Request: line})
			return err
		},
	})
}

// Missed returns the missed web calls.
func (s *Backend) Missed() api.MissedCallSource { return s.missed }

// MissedOpen returns the number of missed web calls that are not done, or nil if it is not known.
func (s *Backend) MissedOpen() *int { return s.missed.Open() }

// OldestMessage is missed.List.OldestMessage.
func (s *Backend) OldestMessage() time.Time { return s.missed.OldestMessage() }
