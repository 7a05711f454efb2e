package backend

import (
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/monitor/incident"
)

// History returns the samples that this node took after a time.
func (s *Backend) History(_ context.Context, since time.Time) (api.History, error) {
	return s.cfg.Hub.History(since), nil
}

// Archive returns what this node measured in one of api.ArchiveSpans.
func (s *Backend) Archive(_ context.Context, span string) (api.Archive, error) {
	return s.cfg.Monitor.Archive(span, time.Now()), nil
}

// Incidents lists the incidents of the cluster, the newest first.
func (s *Backend) Incidents(context.Context) ([]api.Incident, error) {
	return incident.List(s.cfg.Controller.State()), nil
}

// Upgrading returns the node whose turn it is to restart for an upgrade, or "".
func (s *Backend) Upgrading() string { return upgrading(s.cfg.Controller.State()).Restart }
