package admintest

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
)

// Missed returns the calls of Unanswered.
func (s *Source) Missed() api.MissedCallSource { return missedCalls{s} }

type missedCalls struct{ *Source }

func (s missedCalls) MissedCalls(_ context.Context, q api.MissedCallQuery) (api.MissedCallPage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	page := api.MissedCallPage{Calls: []api.MissedCall{}}
	from, _ := strconv.Atoi(q.After)
	for i, m := range s.Unanswered {
		if m.Done && !q.All || q.Group != "" && q.Group != m.Group {
			continue
		}
		if !m.Done {
			page.Open++
		}
		if i >= from && len(page.Calls) < q.Limit {
			page.Calls = append(page.Calls, m)
		} else if i >= from && page.Next == "" {
			page.Next = strconv.Itoa(i)
		}
	}
	return page, s.Err
}

func (s missedCalls) find(id string) (*api.MissedCall, error) {
	if i := slices.IndexFunc(s.Unanswered, func(m api.MissedCall) bool { return strings.HasPrefix(m.ID, id) }); i >= 0 {
		return &s.Unanswered[i], s.Err
	}
	return new(api.MissedCall), s.or(api.Errorf(api.NotFound, "there is no missed call %q", id))
}

func (s missedCalls) MissedCall(_ context.Context, id string) (api.MissedCall, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m, err := s.find(id)
	return *m, err
}

func (s missedCalls) MarkMissedCalls(_ context.Context, mark api.MissedCallMark) (calls []api.MissedCall, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range mark.IDs {
		m, err := s.find(id)
		if err != nil {
			return nil, err
		}
		m.Done, m.MarkedBy, m.MarkedAt = !mark.Undo, "ops@n1", m.Time
		calls = append(calls, *m)
	}
	return calls, s.Err
}
