package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service"
	"bellwether/cscf/service/adminquery"
)

const mediaTimeout = 25 * time.Second

// idempotentMediaOps read or set. A second removal would fail, and a second test would send a second mail.
var idempotentMediaOps = []api.MediaOp{
	api.ListMailboxes, api.ShowMailbox, api.GetMessage, api.GetGreeting,
	api.ListAttendants, api.ShowAttendant, api.GetPrompt, api.ShowVoicemailSettings, api.ListReferences, api.ExportMedia, api.CompareMedia,
	api.SetMailbox, api.SetAttendant, api.SetVoicemailSettings,
}

// Media has the voicemail worker answer a query. Changes, and the reading of a
// recording, are audited.
func (s *Backend) Media(ctx context.Context, q api.MediaQuery) (_ any, err error) {
	lists := q.Op == api.ListMailboxes || q.Op == api.ListAttendants || q.Op == api.ShowVoicemailSettings || q.Op == api.ExportMedia || q.Op == api.CompareMedia
	if !lists && q.Op != api.SetVoicemailSettings && q.Op != api.SendTestEmail {
		explain := func(err error) error { return err }
		if q.Op == api.SetMailbox {
			explain = s.fetchUsers(ctx, q.User)
		}
		if q.User, err = mediaUser(s.cfg.Controller.State(), s.home(), q); err != nil {
			return nil, explain(err)
		}
	}
	var added []api.AddedWorker
	if q.Op == api.SetMailbox || q.Op == api.SetAttendant || q.Op == api.SetVoicemailSettings {
		if added, err = s.ensureVoicemailWorkers(ctx); err != nil {
			return nil, err
		}
	}
	g, ok := s.cfg.Controller.State().VoicemailGroup()
	if !ok {
		return withoutVoicemailWorker(q.Op)
	}
	queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), mediaTimeout)
	defer cancel()
	query := adminquery.Media
	query.Idempotent = slices.Contains(idempotentMediaOps, q.Op)
	reply, err := role.Ask(queryCtx, s.cfg.Hub.Role(g.ID), query, q)
	switch {
	case err != nil:
		return nil, api.Errorf(api.Unavailable, "voicemail worker %s did not answer: %v", g.Home, err).Advise("see bellwether status, then try again")
	case reply.Error != nil && reply.Error.Code == api.Unsupported:
		return nil, reply.Error.Advise("upgrade the node of worker " + g.Serving)
	case reply.Error != nil:
		return nil, reply.Error
	case !lists && q.Op != api.ShowMailbox && q.Op != api.ShowAttendant && q.Op != api.ListReferences:
		s.Record(ctx, string(q.Op), q.User, mediaDetail(q))
	}
	switch {
	case added == nil:
		return reply.Result, nil
	case q.Op == api.SetVoicemailSettings:
		result := &api.VoicemailSettings{AddedWorkers: added}
		return result, json.Unmarshal(reply.Result, result)
	case q.Op == api.SetMailbox:
		result := &api.Mailbox{AddedWorkers: added}
		return result, json.Unmarshal(reply.Result, result)
	}
	result := &api.Attendant{AddedWorkers: added}
	return result, json.Unmarshal(reply.Result, result)
}

func withoutVoicemailWorker(op api.MediaOp) (any, error) {
	switch op {
	case api.ListMailboxes:
		return api.MailboxPage{Mailboxes: []api.MailboxSummary{}}, nil
	case api.ShowVoicemailSettings:
		return api.VoicemailSettings{Language: api.PromptLanguages()[0]}, nil
	case api.SendTestEmail:
		return nil, api.Errorf(api.Conflict, "no mail server is set").Advise("see bellwether voicemail configure")
	case api.ExportMedia:
		return api.MediaConfigPage{}, nil
	case api.ListReferences:
		return []api.Reference{}, nil
	case api.ListAttendants:
		return api.AttendantPage{Attendants: []api.AttendantSummary{}}, nil
	}
	return nil, api.Errorf(api.Unavailable, api.NoVoicemailWorker).Advise("the first 'bellwether voicemail set' or 'bellwether attendant set' adds them")
}

// mailboxesOf returns the identities of a subscriber that have a mailbox.
func mailboxesOf(st *state.State, sub state.Subscriber) (identities []string) {
	for _, id := range sub.Identities {
		if st.UserServices(id.URI).Mailbox() {
			identities = append(identities, id.URI)
		}
	}
	return identities
}

// inheritsMailbox refuses to give away an identity whose mailbox has no recorded owner, as in
// a state that is not migrated yet. The next subscriber would count as its owner.
func inheritsMailbox(st *state.State, sub state.Subscriber) *api.Error {
	for _, identity := range mailboxesOf(st, sub) {
		if u := st.UserServices(identity); u.Owner == (state.Owner{}) && !u.Vacated && st.OwnerOf(identity).IMPI != sub.IMPI {
			return api.Errorf(api.Conflict, "%s still has the mailbox of another subscriber", identity).
				Advise("start the nodes that are down, which finishes the upgrade and sets that mailbox aside")
		}
	}
	return nil
}

// mediaUser returns the canonical SIP URI that a query is about, or the name of a mailbox that
// is set aside. Only setting a mailbox needs a subscriber or a ring group.
func mediaUser(st *state.State, network home.Network, q api.MediaQuery) (string, error) {
	if _, id := api.CutSetAside(q.User); id != "" {
		if q.Op == api.SetMailbox || q.Op == api.SetAttendant {
			return "", api.Errorf(api.Invalid, "%.80q is a mailbox that is set aside, which cannot be changed", q.User)
		}
		return "sip:" + strings.TrimPrefix(q.User, "sip:"), nil
	}
	aor, err := resolveIdentity(st, network, q.User)
	if err != nil {
		return "", err
	}
	if own := st.UserServices(aor); !own.Mailbox() && !own.Attendant && q.Op != api.SetAttendant {
		aor = publicFor(st, aor)
	}
	sub, subscribed := st.SubscriptionByIdentity(aor)
	switch {
	case q.Op == api.SetMailbox && !subscribed && !home.Absent(st, aor) && !service.IsGroup(st, network.Domain, aor):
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
	add(q.Op == api.GetGreeting, "greeting")
	add(q.Op == api.GetPrompt, "prompt %s", q.ID)
	add(c.Restore != "", "the messages of %.100s", c.Restore)
	add(c.PIN != "", "new PIN")
	add(c.NoPIN, "no PIN")
	add(c.LockPIN, "the PIN is missing")
	add(c.RingSeconds != 0, "ring %ds", c.RingSeconds)
	add(c.MaxMessages != 0, "max messages %d", c.MaxMessages)
	add(c.RetentionDays != 0, "keep %d days", c.RetentionDays)
	add(c.Greeting != nil, "new greeting")
	add(c.Email != nil, "e-mail: %.100s", strings.Join(c.Email, " "))
	add(c.EmailOnly != nil, "e-mail only: %t", c.EmailOnly != nil && *c.EmailOnly)
	add(c.Members != nil, "members: %.100s", strings.Join(c.Members, " "))
	add(q.Op == api.SetVoicemailSettings, "%s", settingsDetail(q.Settings))
	add(q.Op == api.SendTestEmail, "to %s", q.Test.To)
	add(c.StockGreeting, "stock greeting")
	add(q.Op == api.SetAttendant, "menu of %d bytes, prompts: %d", len(q.Attendant.Menu), len(q.Attendant.Files))
	return strings.Join(parts, ", ")
}
