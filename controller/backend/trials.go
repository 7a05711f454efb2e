package backend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/state"
)

const (
	trialsAgain   = 200 * time.Millisecond // after a commit that failed
	trialsLook    = 10 * time.Second       // the clock may be set meanwhile
	onlyUntilThen = "confirm it with 'bellwether settings confirm %s', or roll it back with 'bellwether settings rollback %s'"
)

// trials changes settings on the leader, one after the other, and takes back
// those that nobody confirms in time. What it has to know is in the cluster
// state, so the next leader goes on with it.
//
// A setting that is tried is changed by nobody else: whoever wants to has to
// confirm it or take it back first. One that was changed all the same, through a
// node of an earlier version, stays as it is.
type trials struct {
	ctl interface {
		Verify(ctx context.Context) error
		State() *state.State
		CommitHere(ctx context.Context, cmds []state.Command) ([]state.Result, error)
	}
	log  *slog.Logger
	wake chan struct{} // capacity 1
	busy chan struct{} // holds one element while a setting is changed; a mutex would stop virtual time
}

// settingChange is what the leader is asked for. Exactly one of Confirm, RollBack
// and neither is meant.
type settingChange struct {
	Name     string        `json:"name"`
	Value    string        `json:"value,omitempty"`
	Was      *string       `json:"was,omitempty"`    // in force as somebody saw it; nil: whatever it is
	Within   time.Duration `json:"within,omitempty"` // 0: it stays
	Confirm  bool          `json:"confirm,omitempty"`
	RollBack bool          `json:"roll_back,omitempty"`
	Until    time.Time     `json:"until,omitzero"` // of the trial that is to end; zero: whichever there is
}

// change does what an operator asks for. With api.NoLeader it was not done.
func (t *trials) change(ctx context.Context, who string, c settingChange) error {
	t.busy <- struct{}{}
	defer func() { <-t.busy }()
	if err := t.ctl.Verify(ctx); err != nil { // so this state is the newest
		return noLeader()
	}
	st := t.ctl.State()
	trial, tried := st.Trial(c.Name)
	switch {
	case !c.Confirm && !c.RollBack && tried:
		return api.Errorf(api.Conflict, "%s has an unconfirmed change by %s, and reverts to %s at %s", c.Name, trial.By, valueText(trial.Old), until(trial)).
			Advise(fmt.Sprintf(onlyUntilThen, c.Name, c.Name))
	case !c.Confirm && !c.RollBack && c.Was != nil && *c.Was != inForce(st, c.Name):
		return api.Errorf(api.Conflict, "%s was changed concurrently, to %s", c.Name, valueText(inForce(st, c.Name))).Advise("review the current value")
	case !c.Confirm && !c.RollBack:
		return t.set(ctx, st, who, c)
	case !tried:
		return api.Errorf(api.Conflict, "%s has no unconfirmed change", c.Name).Advise("see 'bellwether settings list' and 'bellwether audit'")
	case !c.Until.IsZero() && c.Until.UnixMilli() != trial.Until:
		return api.Errorf(api.Conflict, "%s now has a different unconfirmed value: %s, by %s", c.Name, valueText(trial.Value), trial.By).Advise("review the current value")
	case c.RollBack:
		return t.takeBack(ctx, who, c.Name, trial, "")
	case !time.Now().Before(time.UnixMilli(trial.Until)):
		return api.Errorf(api.Conflict, "the confirmation timeout of %s has expired, and it reverts to %s", c.Name, valueText(trial.Old)).Advise("set it again")
	}
	return t.commit(ctx, state.EndTrial(c.Name), entry(who, "settings confirm", c.Name, c.Name+" stays "+valueText(trial.Value), string(api.Done)))
}

// set gives a setting a value. That it is tried is committed first: a leader that
// dies in between leaves a trial of a value that the setting does not have, which
// means nothing.
func (t *trials) set(ctx context.Context, st *state.State, who string, c settingChange) error {
	set := state.Command{Set: &state.Set{Name: c.Name, Value: c.Value}}
	if err := set.Validate(); err != nil {
		return refused(err)
	}
	old, _ := st.Setting(c.Name)
	said := c.Name + " is " + valueText(c.Value)
	if c.Within == 0 {
		// A trial that a dead leader or an earlier version left would mean this value too.
		return t.commit(ctx, state.EndTrial(c.Name), set, entry(who, "settings set", c.Name, said, string(api.Done)))
	}
	if old != c.Value {
		trial := state.Trial{Value: c.Value, Old: old, Until: time.Now().Add(c.Within).UnixMilli(), By: who}
		note, err := state.PutTrial(c.Name, trial)
		if err == nil {
			err = t.commit(ctx, note)
		}
		if err != nil {
			return err
		}
		defer t.look()
		said += fmt.Sprintf("; unless confirmed by %s it reverts to %s", until(trial), valueText(old))
	}
	return t.commit(ctx, set, entry(who, "settings set", c.Name, said, string(api.Done)))
}

func (t *trials) takeBack(ctx context.Context, who, name string, trial state.Trial, why string) error {
	return t.commit(ctx, state.EndTrial(name), state.Command{Set: &state.Set{Name: name, Value: trial.Old}},
		entry(who, "settings rollback", name, why+name+" is "+valueText(trial.Old)+" again", string(api.RolledBack)))
}

// commit commits all of it at once.
func (t *trials) commit(ctx context.Context, cmds ...state.Command) error {
	results, err := t.ctl.CommitHere(ctx, cmds)
	if errors.Is(err, &state.Error{Code: state.DiskFull}) {
		return refused(err)
	}
	if errors.Is(err, consensus.ErrNoLeader) {
		return noLeader()
	}
	if err != nil {
		return api.Errorf(api.Code(api.Unknown), "the outcome of the change is unknown: %v", err).Advise("see 'bellwether settings list'")
	}
	for _, r := range results {
		if r.Err != nil {
			return refused(r.Err)
		}
	}
	return nil
}

func (t *trials) look() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// lead takes settings back while this controller leads.
func (t *trials) lead(ctx context.Context, _ consensus.Leadership) {
	for ctx.Err() == nil {
		next := time.NewTimer(t.sweep(ctx))
		select {
		case <-next.C:
		case <-t.wake:
		case <-ctx.Done():
		}
		next.Stop()
	}
}

// sweep takes back what was not confirmed in time, and returns when to look again.
func (t *trials) sweep(ctx context.Context) (pause time.Duration) {
	t.busy <- struct{}{}
	defer func() { <-t.busy }()
	pause = trialsLook
	st := t.ctl.State()
	for name, trial := range st.Trials() {
		if left := time.Until(time.UnixMilli(trial.Until)); left > 0 {
			pause = min(pause, left)
			continue
		}
		var err error
		if _, stands := st.Trial(name); stands {
			err = t.takeBack(ctx, "cluster", name, trial, "not confirmed in time: ")
		} else {
			err = t.commit(ctx, state.EndTrial(name))
		}
		if err != nil && ctx.Err() == nil {
			t.log.Warn("roll back an unconfirmed setting", "setting", name, "err", err) // it is tried again
			pause = min(pause, trialsAgain)
		}
	}
	return pause
}

func until(t state.Trial) string { return time.UnixMilli(t.Until).UTC().Format("15:04:05 UTC") }

func valueText(v string) string {
	if v == "" {
		return "its default"
	}
	return v
}
