// Package texts is the admin API of the SMS centre.
//
// It only reads and changes the cluster state; the S-CSCFs deliver.
//
// Invariant: no result, error or audit entry has the text of a message. Failure mode: every
// refusal is an *api.Error.
package texts

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/sms"
	"bellwether/cscf/service/sms/pdu"
)

const defaultSender = "Bellwether"

// Admin is the api.SMSSource of one request.
type Admin struct {
	sms.Directory
	// Identity reads an operator's name for a user.
	Identity func(name string) (string, error)
	Commit   func(ctx context.Context, cmd state.Command) (state.Result, error)
	Record   func(ctx context.Context, what, target, detail string)
}

func (a Admin) user(name string) (sms.Recipient, bool) {
	identity, _ := a.Identity(name) // a malformed one is nobody's
	return a.User(identity)
}

func (a Admin) recipient(name string) (sms.Recipient, error) {
	to, ok := a.user(name)
	if number := dialplan.Ungrouped(name); !ok && pdu.IsNumber(number) {
		to, ok = a.Dialled(number)
	}
	if !ok {
		return to, api.Errorf(api.NotFound, "%.60q is no subscriber's name or number, or is barred", name).Advise("see 'bellwether subscriber list'")
	}
	return to, nil
}

func (a Admin) sender(name string) (sms.Sender, error) {
	switch user, ok := a.user(name); {
	case ok:
		from := a.Sender(user.URI)
		from.IMPI = "" // the user's limit is not the operator's
		return from, nil
	case user.Queue != "":
		return sms.Sender{}, api.Errorf(api.Invalid, "the sender %.60q is a barred identity", name).Advise("give the subscriber's number")
	}
	from, ok := a.Operator(cmp.Or(name, defaultSender))
	if !ok {
		return from, api.Errorf(api.Invalid, "a handset cannot show the sender %.60q", name).
			Advise("give a subscriber, a number, or a name of at most 11 Latin letters")
	}
	return from, nil
}

// SendSMS is that of api.Client.
func (a Admin) SendSMS(ctx context.Context, text api.NewSMS) (none api.SMS, err error) {
	e := sms.Envelope{At: time.Now(), Validity: time.Duration(text.ValidSeconds) * time.Second}
	switch seconds := float64(text.ValidSeconds); {
	case text.Text == "":
		return none, api.Errorf(api.Invalid, "the text is empty")
	case seconds != 0 && (seconds < sms.MinValidity.Seconds() || seconds > sms.MaxValidity.Seconds()):
		return none, api.Errorf(api.Invalid, "a validity of %d s is not between a minute and 7 days", text.ValidSeconds)
	}
	if e.To, err = a.recipient(text.To); err != nil {
		return none, err
	}
	if e.From, err = a.sender(text.From); err != nil {
		return none, err
	}
	change := e.Text(a.State, text.Text)
	if change == nil {
		return none, api.Errorf(api.TooLarge, "the text needs more than %d short messages", pdu.MaxParts)
	}
	result, err := a.Commit(context.WithoutCancel(ctx), state.Command{SMS: change})
	if err != nil {
		return none, err
	}
	a.Record(ctx, "sms send", e.To.URI, "message "+strconv.Itoa(result.N)+", from "+e.From.URI)
	first := change.Submit[0]
	first.ID = uint64(result.N)
	return a.describe(&first), nil
}

// CancelSMS is that of api.Client.
func (a Admin) CancelSMS(ctx context.Context, id uint64) (none api.SMSCancellation, err error) {
	const advice = "see 'bellwether sms list --waiting'"
	m := a.State.SMS(id)
	switch {
	case m == nil:
		return none, api.Errorf(api.NotFound, "there is no message %d", id).Advise(advice)
	case m.Outcome != "":
		return none, api.Errorf(api.NotFound, "message %d waits no longer: it is %s", id, m.Outcome).Advise(advice)
	}
	result, err := a.Commit(context.WithoutCancel(ctx), state.Command{SMS: sms.Cancel(a.State, m, time.Now())})
	if err != nil {
		return none, err
	}
	if result.N == 0 {
		return none, api.Errorf(api.NotFound, "message %d waits no longer", id).Advise(advice)
	}
	a.Record(ctx, "sms cancel", m.To, "message "+strconv.FormatUint(id, 10)+", from "+m.From)
	return api.SMSCancellation{ID: id, Parts: result.N}, nil
}

// ListSMS is that of api.Client. The limit is positive.
func (a Admin) ListSMS(_ context.Context, q api.SMSQuery) (api.SMSPage, error) {
	page := api.SMSPage{Messages: []api.SMS{}}
	before, err := strconv.ParseUint(cmp.Or(q.After, "0"), 10, 64)
	if err != nil {
		return page, api.Errorf(api.Invalid, "after is %.40q, not the next of an earlier page", q.After)
	}
	others := func(*state.SMS) bool { return false }
	if q.User != "" {
		user, err := a.recipient(q.User)
		if err != nil {
			return page, err
		}
		queues := a.Queues(user.Queue)
		named := func(uri string) bool { return userIn(uri) == userIn(user.URI) } // also while the outside HSS has the profile
		others = func(m *state.SMS) bool {
			return m.Sender != user.Queue && !slices.Contains(queues, m.Queue) && !named(m.From) && !named(m.To)
		}
	}
	all := slices.DeleteFunc(slices.Collect(a.State.WaitingSMS(0)), others)
	if page.Waiting = len(all); !q.Waiting {
		all = slices.AppendSeq(all, a.State.EndedSMS())
	}
	all = slices.DeleteFunc(all, func(m *state.SMS) bool { return others(m) || before != 0 && m.ID >= before })
	slices.SortFunc(all, func(a, b *state.SMS) int { return cmp.Compare(b.ID, a.ID) })
	if len(all) > q.Limit {
		all = all[:q.Limit]
		page.Next = strconv.FormatUint(all[q.Limit-1].ID, 10)
	}
	for _, m := range all {
		page.Messages = append(page.Messages, a.describe(m))
	}
	return page, nil
}

func userIn(uri string) string { return strings.TrimPrefix(dialplan.UserOf(uri), "+") }

func (a Admin) describe(m *state.SMS) api.SMS {
	out := api.SMS{
		ID: m.ID, Time: time.Unix(m.At, 0).UTC(), From: m.From, To: m.To, Part: max(1, int(m.Part)), Parts: max(1, int(m.Parts)),
		Report: m.IsReport, State: cmp.Or(string(m.Outcome), api.SMSWaiting), Expires: time.Unix(m.Until, 0).UTC(),
	}
	if m.Ended != 0 {
		out.Ended = time.Unix(m.Ended, 0).UTC()
	}
	if _, registered := a.State.Assignment(state.SCSCF, a.Holder(m.Queue)); m.Outcome == "" && !registered {
		out.Reason = "not registered"
	}
	return out
}
