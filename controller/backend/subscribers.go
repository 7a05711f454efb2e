package backend

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

func shown(sub state.Subscriber) api.Subscriber {
	out := api.Subscriber{IMPI: sub.IMPI, Name: sub.Name, Realm: sub.Realm, Identities: []api.Identity{}, Algorithms: digestAlgorithms(sub), UserNames: userNames(sub)}
	for _, id := range sub.Identities {
		out.Identities = append(out.Identities, api.Identity{URI: id.URI, Set: id.Set, Barred: id.Barred})
	}
	if sub.AKA != nil {
		out.AKA = &api.StoredAKA{AMF: hex.EncodeToString(sub.AKA.AMF[:])}
	}
	return out
}

// revised is shown with what a change of it is checked by.
func revised(st *state.State, sub state.Subscriber) api.Subscriber {
	out := shown(sub)
	out.Revision, out.External = st.Revision(sub), st.External(sub.IMPI)
	out.Mailboxes = mailboxesOf(st, sub)
	return out
}

func (s *Backend) Subscriber(_ context.Context, name string) (api.Subscriber, error) {
	st := s.cfg.Controller.State()
	if sub, ok := resolveSubscriber(st, s.home(), name); ok {
		return revised(st, sub), nil
	}
	return api.Subscriber{}, noSubscriber(name)
}

func (s *Backend) stored(n api.NewSubscriber) (state.Subscriber, *api.Error) {
	return merge.Stored(n, s.cfg.Domain)
}

func (s *Backend) AddSubscriber(ctx context.Context, n api.NewSubscriber, replace bool) error {
	one := []api.NewSubscriber{n}
	if _, err := s.fitSchema(ctx, one); err != nil {
		return err
	}
	sub, err := s.stored(one[0])
	if err != nil {
		return err
	}
	// By the state of this node: of two who store within the same milliseconds, at two
	// nodes, both may pass.
	st := s.cfg.Controller.State()
	if old, ok := st.Subscriber(n.IMPI); ok && n.Was != "" && n.Was != st.Revision(old) {
		return api.Errorf(api.Conflict, "%s was changed concurrently", n.IMPI).Advise("review the current values, and see 'bellwether audit'")
	}
	if n.Keep {
		if !replace {
			return api.Errorf(api.Invalid, "secrets can be kept only when replacing a subscriber").Advise("set replace, or omit keep")
		}
		if err := keep(st, &sub); err != nil {
			return err
		}
	}
	if err := inheritsMailbox(st, sub); err != nil {
		return err
	}
	refusal := s.Propose(context.WithoutCancel(ctx), state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}, New: !replace}})
	if refusal == nil {
		what := "subscriber add"
		if replace {
			what = "subscriber add --replace"
		}
		s.Record(ctx, what, sub.IMPI, "")
	}
	var e *api.Error
	if !errors.As(refusal, &e) || e.Code != api.Conflict {
		return refusal
	}
	st = s.cfg.Controller.State()
	if _, exists := st.Subscriber(sub.IMPI); exists && !replace {
		return e.Advise("see 'bellwether subscriber show " + api.ShellQuote(sub.IMPI) + "', or give --replace")
	}
	if _, err := taken(st, []state.Subscriber{sub}); err != nil {
		return err
	}
	return refusal
}

// keep gives a subscriber those secrets of the stored one that it has none of. A
// password is stored as a hash with the realm (RFC 7616 §3.4.2), so it stays with it.
func keep(st *state.State, sub *state.Subscriber) error {
	old, ok := st.Subscriber(sub.IMPI)
	if !ok {
		return noSubscriber(sub.IMPI)
	}
	if len(userNames(*sub)) > 0 || sub.AKA != nil { // a new secret enables a disabled user
		enabled, err := merge.Stored(merge.Enabled(merge.Loaded(old)), old.Realm)
		if err != nil {
			return err
		}
		old = enabled
	}
	if len(userNames(*sub)) == 0 && len(userNames(old)) > 0 {
		if sub.Realm != old.Realm {
			return api.Errorf(api.Invalid, "the password of %s is stored for the realm %s", sub.IMPI, old.Realm).Advise("give the password again")
		}
		sub.HA1, sub.ShortHA1 = old.HA1, old.ShortHA1
	}
	if sub.AKA == nil {
		sub.AKA = old.AKA
	}
	return nil
}

// taken finds the first of subs that has an identity of a subscriber who is
// not among them.
func taken(st *state.State, subs []state.Subscriber) (int, *api.Error) {
	among := map[string]bool{}
	for _, sub := range subs {
		among[sub.IMPI] = true
	}
	for i, sub := range subs {
		for _, id := range sub.Identities {
			if other, ok := st.SubscriberByIdentity(id.URI); ok && !among[other.IMPI] {
				return i, api.Errorf(api.Conflict, "%s belongs to subscriber %s", id.URI, other.IMPI).
					Advise("see 'bellwether subscriber show " + api.ShellQuote(other.IMPI) + "'; an identity has one subscriber")
			}
		}
	}
	return 0, nil
}

func (s *Backend) RemoveSubscriber(ctx context.Context, impi string) error {
	err := s.Propose(context.WithoutCancel(ctx), state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}})
	var e *api.Error
	if errors.As(err, &e) && e.Code == api.NotFound {
		return noSubscriber(impi)
	}
	if err == nil {
		s.Record(ctx, "subscriber remove", impi, "")
	}
	return err
}

// RemoveSubscribers writes one line for all of them: the audit log is not endless.
func (s *Backend) RemoveSubscribers(ctx context.Context, impis []string) error {
	var removed []string
	var failed error
	for _, impi := range impis {
		err := s.commit(ctx, state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: impi}})
		var e *api.Error
		switch {
		case err == nil:
			removed = append(removed, impi)
		case !errors.As(err, &e) || e.Code != api.NotFound:
			failed = err
		}
		if failed != nil {
			break
		}
	}
	if len(removed) > 0 {
		s.settle(ctx)
		detail := ""
		if more := len(removed) - 1; more > 0 {
			detail = fmt.Sprintf("and %d more, up to %s", more, removed[more])
		}
		s.Record(ctx, "subscriber remove", removed[0], detail)
	}
	return failed
}

func noSubscriber(name string) error {
	return api.Errorf(api.NotFound, "there is no subscriber %q", name).Advise("list them with 'bellwether subscriber list'")
}

func (s *Backend) ImportSubscribers(ctx context.Context, all []api.NewSubscriber) (api.ImportResult, error) {
	dropped, err := s.fitSchema(ctx, all)
	if err != nil {
		return api.ImportResult{}, err
	}
	res := api.ImportResult{WithoutShortName: dropped}
	st := s.cfg.Controller.State()
	subs := make([]state.Subscriber, 0, len(all))
	for _, n := range all {
		sub, err := s.stored(n)
		if err == nil {
			err = inheritsMailbox(st, sub)
		}
		if err != nil {
			return api.ImportResult{}, err.OnLine(n.Line)
		}
		if _, ok := st.Subscriber(n.IMPI); ok {
			res.Replaced++
		} else {
			res.Added++
		}
		subs = append(subs, sub)
	}
	cmds, err := imports(subs)
	if err != nil {
		return api.ImportResult{}, err
	}
	// All or nothing: first on a copy of the state, which shows every conflict.
	next, first := st, 0
	for _, c := range cmds {
		if i, err := taken(next, c.PutSubscribers.Subscribers); err != nil {
			return api.ImportResult{}, err.OnLine(all[first+i].Line)
		}
		first += len(c.PutSubscribers.Subscribers)
		var rs []state.Result
		next, rs = next.Apply(next.Index()+1, []state.Command{c})
		if err := refused(rs[0].Check()); err != nil {
			return api.ImportResult{}, err
		}
	}
	done := 0
	for _, c := range cmds {
		if err := s.commit(ctx, c); err != nil {
			return api.ImportResult{}, cutShort(done, len(all), err)
		}
		done += len(c.PutSubscribers.Subscribers)
	}
	s.settle(ctx)
	s.Record(ctx, "subscriber import", "", fmt.Sprintf("%d added, %d replaced", res.Added, res.Replaced))
	return res, nil
}

// cutShort is the error of an import of which a part was committed, or may have been.
func cutShort(done, all int, err error) error {
	var e *api.Error
	if !errors.As(err, &e) || done == 0 && e.Code != api.NoLeader {
		return err
	}
	return api.Errorf(api.Code(api.Stopped), "the import stopped after %d of %d subscribers: %s", done, all, e.Message).Advise("import the same file again")
}

// imports puts subscribers into as many commands as it takes.
func imports(subs []state.Subscriber) ([]state.Command, error) {
	var out []state.Command
	for part := range slices.Chunk(subs, state.MaxSubscribers/2) {
		c := state.Command{RequestID: rand.Text(), PutSubscribers: &state.PutSubscribers{Subscribers: part}}
		if _, err := c.Encode(); err == nil {
			out = append(out, c)
			continue
		} else if len(part) == 1 {
			return nil, api.Errorf(api.TooLarge, "subscriber %s has too many identities: %v", part[0].IMPI, err)
		}
		for half := range slices.Chunk(part, (len(part)+1)/2) {
			cmds, err := imports(half)
			if err != nil {
				return nil, err
			}
			out = append(out, cmds...)
		}
	}
	return out, nil
}

func (s *Backend) ExportSubscribers(context.Context) (iter.Seq[api.Subscriber], error) {
	st := s.cfg.Controller.State()
	return func(yield func(api.Subscriber) bool) {
		for sub := range st.Subscribers() {
			if !st.External(sub.IMPI) && !yield(shown(sub)) {
				return
			}
		}
	}, nil
}

// Propose commits a command and lets it settle.
func (s *Backend) Propose(ctx context.Context, c state.Command) error {
	err := s.commit(ctx, c)
	if err == nil {
		s.settle(ctx)
	}
	return err
}

// commit commits a command and turns its refusal into an API error. What somebody asked
// for who may be gone before it is done takes a context that does not end with him: it
// may be done all the same, and has to be in the audit log then.
func (s *Backend) commit(ctx context.Context, c state.Command) error {
	_, err := s.commitWithResult(ctx, c)
	return err
}

func (s *Backend) commitWithResult(ctx context.Context, c state.Command) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
	defer cancel()
	res, err := s.cfg.Controller.Propose(ctx, c)
	if res.Err != nil {
		return res, refused(res.Err)
	}
	if err != nil {
		return res, api.Errorf(api.NoLeader, "the controllers did not commit the change within %v, so its outcome is unknown", hub.ProposeTimeout).
			Advise("wait until 'bellwether status' shows a leader, then check whether the change was applied")
	}
	return res, nil
}

// settle waits until the worker processes have what was committed, for who
// changes something may use it at once, through any worker. One that does not
// answer in time has it when it is back.
func (s *Backend) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	m := rpc.AwaitMsg{Index: s.cfg.Controller.State().Index()}
	s.cfg.Hub.AskAll(ctx, rpc.Await, rpc.Encode(m), func([]byte) error { return nil })
}

func refused(err error) error { return trunking.Refused(err) }
