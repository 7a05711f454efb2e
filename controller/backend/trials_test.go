package backend

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/state"
)

// ledger is a cluster state that whoever leads changes at once.
type ledger struct {
	mu sync.Mutex
	st *state.State
}

func (l *ledger) Verify(context.Context) error { return nil }

func (l *ledger) State() *state.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.st
}

func (l *ledger) CommitHere(_ context.Context, cmds []state.Command) (results []state.Result, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.st, results = l.st.Apply(l.st.Index()+1, cmds)
	return results, nil
}

// leads lets a new leader act on settings until it is stopped.
func (l *ledger) leads(t *testing.T) (tr *trials, stop func()) {
	tr = &trials{ctl: l, log: slog.New(slog.DiscardHandler), busy: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancel(t.Context())
	go tr.lead(ctx, consensus.Leadership{})
	return tr, cancel
}

func (l *ledger) giveback() string {
	v, _ := l.State().Setting(state.GivebackSetting)
	return v
}

func TestASettingStaysOnlyIfItIsConfirmed(t *testing.T) {
	const name = state.GivebackSetting
	manual := settingChange{Name: name, Value: "manual", Within: time.Minute}
	for _, tt := range []struct {
		name   string
		before string
		do     func(t *testing.T, l *ledger, tr *trials, stop func())
		want   string // a second before the minute is over, and after it
		lines  string
	}{
		{"nobody confirms it", "auto", nil, "manual auto", "settings set done root@n1, settings rollback rolled back cluster"},
		{"it had its default", "", nil, "manual ", "settings set done root@n1, settings rollback rolled back cluster"},
		{"it is confirmed", "auto", func(t *testing.T, _ *ledger, tr *trials, _ func()) {
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Confirm: true}); err != nil {
				t.Error(err)
			}
		}, "manual manual", "settings set done root@n1, settings confirm done eve@n2"},
		{"it is taken back at once", "auto", func(t *testing.T, _ *ledger, tr *trials, _ func()) {
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, RollBack: true}); err != nil {
				t.Error(err)
			}
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Confirm: true}); code(err) != api.Conflict {
				t.Errorf("confirmed after that: %v", err)
			}
		}, "auto auto", "settings set done root@n1, settings rollback rolled back eve@n2"},
		{"who confirms or takes back saw another trial", "auto", func(t *testing.T, l *ledger, tr *trials, _ func()) {
			for _, c := range []settingChange{{Name: name, Confirm: true}, {Name: name, RollBack: true}} {
				c.Until = time.Now().Add(time.Hour)
				if err := tr.change(t.Context(), "eve@n2", c); code(err) != api.Conflict || !strings.Contains(err.Error(), "now has a different unconfirmed value: manual, by root@n1") {
					t.Errorf("%+v: %v", c, err)
				}
			}
		}, "manual auto", "settings set done root@n1, settings rollback rolled back cluster"},
		{"somebody else wants another value meanwhile", "auto", func(t *testing.T, _ *ledger, tr *trials, _ func()) {
			for _, c := range []settingChange{{Name: name, Value: "auto"}, manual} {
				if err := tr.change(t.Context(), "eve@n2", c); code(err) != api.Conflict || !strings.Contains(err.Error(), "has an unconfirmed change by root@n1, and reverts to auto at") {
					t.Errorf("%+v: %v", c, err)
				}
			}
		}, "manual auto", "settings set done root@n1, settings rollback rolled back cluster"},
		{"who wants another value saw the one before", "auto", func(t *testing.T, l *ledger, tr *trials, _ func()) {
			if err := tr.change(t.Context(), "root@n1", settingChange{Name: name, Confirm: true}); err != nil {
				t.Error(err)
			}
			seen := "auto"
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Was: &seen}); code(err) != api.Conflict || !strings.Contains(err.Error(), "concurrently, to manual") {
				t.Error(err)
			}
			seen = "manual"
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Was: &seen}); err != nil {
				t.Error(err)
			}
			seen = "auto" // which is the default
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Value: "manual", Was: &seen}); err != nil {
				t.Error(err)
			}
		}, "manual manual", "settings set done root@n1, settings confirm done root@n1, settings set done eve@n2, settings set done eve@n2"},
		{"another controller leads since", "auto", func(t *testing.T, l *ledger, _ *trials, stop func()) {
			stop()
			l.leads(t)
		}, "manual auto", "settings set done root@n1, settings rollback rolled back cluster"},
		{"it was changed by a node of an earlier version, then is set for good", "auto", func(t *testing.T, l *ledger, tr *trials, _ func()) {
			_, _ = l.CommitHere(nil, []state.Command{{Set: &state.Set{Name: name, Value: "auto"}}})
			if err := tr.change(t.Context(), "eve@n2", settingChange{Name: name, Value: "manual"}); err != nil {
				t.Error(err)
			}
		}, "manual manual", "settings set done root@n1, settings set done eve@n2"},
		{"a node of an earlier version gives it its default", "auto", func(_ *testing.T, l *ledger, _ *trials, _ func()) {
			_, _ = l.CommitHere(nil, []state.Command{{Set: &state.Set{Name: name}}})
		}, " ", "settings set done root@n1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &ledger{st: state.New()}
				_, _ = l.CommitHere(nil, []state.Command{{Set: &state.Set{Name: name, Value: tt.before}}})
				tr, stop := l.leads(t)
				synctest.Wait()
				if err := tr.change(t.Context(), "root@n1", manual); err != nil {
					t.Fatal(err)
				}
				if tt.do != nil {
					tt.do(t, l, tr, stop)
				}
				time.Sleep(time.Minute - time.Second)
				got := l.giveback()
				time.Sleep(2 * time.Second)
				if got += " " + l.giveback(); got != tt.want {
					t.Errorf("it is %q, want %q", got, tt.want)
				}
				var lines []string
				for e := range l.State().Audit() {
					lines = append(lines, e.What+" "+e.Result+" "+e.Who)
				}
				if got := strings.Join(lines, ", "); got != tt.lines {
					t.Errorf("the audit log has %s, want %s", got, tt.lines)
				}
				for setting := range l.State().Trials() {
					t.Errorf("%s still waits", setting)
				}
			})
		})
	}
}

func TestAWrongValueIsNotTried(t *testing.T) {
	l := &ledger{st: state.New()}
	tr := &trials{ctl: l, log: slog.New(slog.DiscardHandler), busy: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	err := tr.change(t.Context(), "root@n1", settingChange{Name: state.GivebackSetting, Value: "perhaps", Within: time.Minute})
	if code(err) != api.Invalid || l.State().Index() != 0 {
		t.Errorf("%v, and the state is at %d", err, l.State().Index())
	}
}
