package admintest

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
)

// SMS returns the short messages of Texts.
func (s *Source) SMS() api.SMSSource { return shortMessages{s} }

type shortMessages struct{ *Source }

func (s shortMessages) ListSMS(_ context.Context, q api.SMSQuery) (api.SMSPage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	page := api.SMSPage{Messages: []api.SMS{}}
	from, _ := strconv.Atoi(q.After)
	for i, m := range s.Texts {
		if q.Waiting && m.State != api.SMSWaiting || !strings.Contains(m.From+m.To, q.User) {
			continue
		}
		if m.State == api.SMSWaiting {
			page.Waiting++
		}
		if i >= from && len(page.Messages) < q.Limit {
			page.Messages = append(page.Messages, m)
		} else if i >= from && page.Next == "" {
			page.Next = strconv.Itoa(i)
		}
	}
	return page, s.Err
}

func (s shortMessages) SendSMS(_ context.Context, text api.NewSMS) (api.SMS, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := api.SMS{ID: uint64(len(s.Texts) + 1), From: text.From, To: text.To, Part: 1, Parts: 1 + len(text.Text)/160, State: api.SMSWaiting}
	s.Texts = slices.Insert(s.Texts, 0, m)
	return m, s.Err
}

func (s shortMessages) CancelSMS(_ context.Context, id uint64) (api.SMSCancellation, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.Texts, func(m api.SMS) bool { return m.ID == id }); i >= 0 {
		s.Texts[i].State, s.Texts[i].Reason = "cancelled", ""
	}
	return api.SMSCancellation{ID: id, Parts: 1}, s.Err
}
