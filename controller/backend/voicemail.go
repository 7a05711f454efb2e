package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

const mediaTimeout = 25 * time.Second

// Media has the voicemail worker answer a query. Changes, and the reading of a
// recording, are audited.
func (s *Backend) Media(ctx context.Context, q api.MediaQuery) (any, error) {
	st := s.cfg.Controller.State()
	g, ok := st.VoicemailGroup()
	if !ok {
		return nil, api.Errorf(api.Unavailable, "the cluster has no voicemail worker").
			Advise("add one on each of two nodes with 'bellwether worker add v1 --kind voicemail --node NODE'")
	}
	var err error
	if q.User, err = mediaUser(st, s.home(), q); err != nil {
		return nil, err
	}
	query, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), mediaTimeout)
	defer cancel()
	var reply api.MediaReply
	raw, err := s.cfg.Hub.Query(queryCtx, g.ID, query)
	if err == nil {
		err = json.Unmarshal(raw, &reply)
	}
	switch {
	case err != nil:
		return nil, api.Errorf(api.Unavailable, "voicemail worker %s did not answer: %v", g.Home, err).Advise("see bellwether status, then try again")
	case reply.Error != nil:
		return nil, reply.Error
	case q.Op != api.ShowMailbox && q.Op != api.ShowAttendant:
		s.Record(ctx, string(q.Op), q.User, mediaDetail(q))
	}
	return reply.Result, nil
}

// mediaUser returns the canonical SIP URI that a query is about. A mailbox outlives its
// subscriber, so only setting one needs a subscriber.
func mediaUser(st *state.State, network home.Network, q api.MediaQuery) (string, error) {
	aor, err := resolveIdentity(st, network, q.User)
	if err != nil {
		return "", err
	}
	sub, subscribed := st.SubscriptionByIdentity(aor)
	switch {
	case q.Op == api.SetMailbox && !subscribed:
		return "", noSubscriber(q.User)
	case strings.HasPrefix(aor, "tel:"):
		return sipAlias(sub, aor)
	case q.Op == api.SetAttendant && !strings.HasSuffix(aor, "@"+network.Domain):
		return "", api.Errorf(api.Invalid, "%.80q is not in the domain %s", aor, network.Domain).Advise("write the number alone, such as 100")
	}
	return aor, nil
}

// sipAlias returns a SIP identity that is registered together with a tel URI.
func sipAlias(sub state.Subscriber, tel string) (string, error) {
	for _, own := range sub.Identities {
		for _, id := range sub.Identities {
			if own.URI == tel && id.Set == own.Set && !id.Barred && strings.HasPrefix(id.URI, "sip:") {
				return id.URI, nil
			}
		}
	}
	return "", api.Errorf(api.Invalid, "%.80q is not a SIP identity, and its subscriber has none", tel).Advise("write it as sip:NUMBER@DOMAIN")
}

// mediaDetail describes a query for the audit log, without the PIN.
func mediaDetail(q api.MediaQuery) string {
	var parts []string
	add := func(given bool, format string, args ...any) {
		if given {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	c := q.Mailbox
	add(q.Op == api.GetMessage || q.Op == api.DeleteMessage, "message %s", q.ID)
	add(c.PIN != "", "new PIN")
	add(c.RingSeconds != 0, "ring %ds", c.RingSeconds)
	add(c.MaxMessages != 0, "max messages %d", c.MaxMessages)
	add(c.RetentionDays != 0, "keep %d days", c.RetentionDays)
	add(c.Greeting != nil, "new greeting")
	add(c.StockGreeting, "stock greeting")
	add(q.Op == api.SetAttendant, "menu of %d bytes, prompts: %d", len(q.Attendant.Menu), len(q.Attendant.Files))
	return strings.Join(parts, ", ")
}
