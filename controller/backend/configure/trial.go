package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/provisioning/configtext"
)

// trial makes a draft as a configuration says, and keeps the steps that do the same to the system.
type trial struct {
	*draft
	ctx     context.Context
	request api.ConfigRequest // with its Config unfolded

	before *export
	// pruned is before without the numbers and identities that are removed. References to those have ended there.
	pruned  *export
	earlier *trunking.Admin // the dial plan of before

	numbered   []string // the users whose public numbers the file names
	ownRoutes  int      // how many routes the file has as such; those of its users' numbers follow them
	handedOver bool     // a user has lost an identity

	vacant  []reference         // those that have ended in pruned, and whose numbers nothing has there
	revived map[string][]string // by object, the fields of those whose numbers the file gives anew

	named   map[string]reflect.Value     // the objects of the file, by their canonical names
	tried   map[string]bool              // those that have a step
	unseen  map[string][]api.FieldChange // changes of secrets and audio, which no export shows
	waiting []api.MissingSecret          // that nothing in the system marks as missing
	steps   []step
	result  api.ConfigPlan
	after   *export // nil if there are problems
}

// step is a change of the system.
type step struct {
	object string
	always bool // it is no step of one object, which is left out if that stays as it is
	store  func(context.Context) error
}

// maxProblems is how many a plan lists.
const maxProblems = 20

// try returns the trial of a request. Only a failure to read the system is an error.
func (s *System) try(ctx context.Context, r api.ConfigRequest) (*trial, error) {
	if s.Cluster != nil {
		if err := s.Cluster.Ready(ctx); err != nil {
			return nil, err
		}
	}
	if r.Rollback {
		return s.tryRollback(ctx)
	}
	t, err := s.tryFile(ctx, r)
	if other, ok := s.elsewhere(); err == nil && ok && !other.Complete && len(t.result.Changes) > 0 {
		t.warn("an apply at node " + other.Node + " is not complete; repeat it there, so that a rollback returns to before it")
	}
	return t, err
}

func (s *System) tryFile(ctx context.Context, r api.ConfigRequest) (*trial, error) {
	if refused := s.fetchUsers(ctx, r.Config.Users); refused != nil {
		return &trial{result: api.ConfigPlan{Problems: []api.ConfigProblem{*refused}}}, nil
	}
	d, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	t := &trial{
		draft: d, ctx: ctx, request: r, before: d.indexed(), earlier: d.plan.Draft(),
		tried: map[string]bool{}, revived: map[string][]string{}, unseen: map[string][]api.FieldChange{},
	}
	t.pruned, t.named = t.before, make(map[string]reflect.Value, len(t.before.objects))
	t.plan.Rule.Restoring, t.ownRoutes = t.restores(), len(r.Config.Routes)
	t.numbered = unfold(&t.request.Config)
	t.run()
	if len(t.result.Problems) == 0 {
		t.conclude()
	}
	if problems := t.result.Problems; len(problems) > 0 {
		t.result = api.ConfigPlan{Problems: problems}
	}
	return t, ctx.Err()
}

// run has the order in which objects can name each other. Within it, what is new comes before
// what is removed, so that no call finds a gap. Only numbers go first, since they may be given anew.
func (t *trial) run() {
	for _, phase := range []func(){
		t.trySettings, t.tryPNs, t.pruneNumbers, t.tryTrunks, t.tryUsers, t.findRevived, t.tryProfiles, t.tryRooms,
		func() { t.tryRoutes(false) }, t.tryNumbers, func() { t.tryRoutes(true) },
		t.tryOverflows, t.tryHours, t.tryServices, t.tryVoicemail, t.tryAgentGroups, t.pruneOthers,
	} {
		if len(t.result.Problems) > 0 || t.ctx.Err() != nil { // later ones would follow from these
			return
		}
		phase()
	}
}

// name gives an object of the file its canonical name, and reports whether it has to be tried:
// not if it says what the export says. One that is written in another way is tried, and makes no change.
func (t *trial) name(name string, object any) (differs bool) {
	v := reflect.ValueOf(object).Elem()
	if first, twice := t.named[name]; twice {
		t.fail(name, "", api.Errorf(api.Invalid, "it is written again on line %d", lineOf(v)).Advise("write it once"), first)
		return false
	}
	t.named[name] = v
	return t.differs(name)
}

// differs compares some fields of an object of the file, or all.
func (t *trial) differs(name string, fields ...string) bool {
	if slices.ContainsFunc(t.revived[name], func(field string) bool { return fields == nil || slices.Contains(fields, field) }) {
		return true
	}
	return !satisfies(t.before.objects[name], t.named[name], fields) || t.pruned != t.before && !satisfies(t.pruned.objects[name], t.named[name], fields)
}

// satisfies reports whether an exported object is as one of the file wants it.
func satisfies(have, want reflect.Value, only []string) bool {
	if !have.IsValid() {
		return false
	}
	for _, f := range configtext.FieldsOf(want.Type()) {
		switch h, w := have.Field(f.Index), want.Field(f.Index); {
		case f.Key, f.ID, w.IsZero() && (f.Kept || h.IsZero()), only != nil && !slices.Contains(only, f.Name):
		case !reflect.DeepEqual(h.Interface(), w.Interface()):
			return false
		}
	}
	return true
}

func lineOf(object reflect.Value) int {
	if !object.IsValid() {
		return 0
	}
	return int(object.FieldByName("Line").Int())
}

// fail notes the problem of an object, unless err is nil, and reports whether it has.
func (t *trial) fail(name, field string, err error, object ...reflect.Value) bool {
	if err == nil {
		return false
	}
	p := api.ConfigProblem{Object: fmt.Sprintf("%.100s", name), Line: lineOf(append(object, t.named[name])[0]), Error: *coded(err)}
	p.Field = cmp.Or(field, fieldIn(append(object, t.named[name])[0], p.Message))
	p.Message = fmt.Sprintf("%.300s", p.Message)
	if w, ok := errors.AsType[*unknownWord](err); ok {
		p.Word, p.Known = w.word, w.known
	}
	if len(t.result.Problems) < maxProblems {
		t.result.Problems = append(t.result.Problems, p)
	}
	return true
}

// fieldIn returns the field of an object that has what a message quotes or begins with; "" if not just one does.
func fieldIn(object reflect.Value, message string) (field string) {
	word, _, _ := strings.Cut(message, " ")
	if parts := strings.Split(message, `"`); len(parts) > 2 {
		word = parts[1]
	}
	if !object.IsValid() || word == "" {
		return ""
	}
	for _, f := range configtext.FieldsOf(object.Type()) {
		if v := object.Field(f.Index); !f.Key && v.Kind() == reflect.String && strings.Contains(v.String(), word) {
			if field != "" {
				return ""
			}
			field = f.Name
		}
	}
	return field
}

// coded gives an error without a code the code Invalid.
func coded(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return api.Errorf(api.Invalid, "%v", err)
}

// unknownWord is an error about a name, with those that there are.
type unknownWord struct {
	error
	word  string
	known []string
}

func (w *unknownWord) Unwrap() error { return w.error }

func (t *trial) warn(texts ...string) {
	for _, text := range texts {
		if len(t.result.Warnings) < maxProblems && !slices.Contains(t.result.Warnings, text) {
			t.result.Warnings = append(t.result.Warnings, text)
		}
	}
}

// add keeps a step that the draft has taken.
func (t *trial) add(name string, store func(context.Context) error) {
	t.tried[name], t.steps = true, append(t.steps, step{object: name, store: store})
}

// addAll is add for a step that is known to make a change.
func (t *trial) addAll(what string, store func(context.Context) error) {
	t.steps = append(t.steps, step{object: what, always: true, store: store})
}

// dialAll is dial for such a step.
func (t *trial) dialAll(what string, change func(context.Context, *trunking.Admin) (api.DialPlanResult, error)) {
	if passed := t.dial(what, "", change); passed {
		t.steps[len(t.steps)-1].always = true
	}
}

// dial tries a change of the dial plan, keeps it as a step, and reports whether it has passed.
func (t *trial) dial(name, field string, change func(context.Context, *trunking.Admin) (api.DialPlanResult, error)) bool {
	failed := t.fail(name, field, t.plan.Try(func() error {
		result, err := change(t.ctx, t.plan)
		t.warn(mapped(result.Warnings, func(text string) string { return name + ": " + text })...)
		return err
	}))
	if !failed {
		t.add(name, func(ctx context.Context) error {
			plan := t.sys.Plan()
			plan.Rule = t.plan.Rule
			_, err := change(ctx, plan)
			return err
		})
	}
	return !failed
}

// replace notes that a secret or audio gets another value.
func (t *trial) replace(name, field string) { t.unseen[name] = append(t.unseen[name], replaced(field)) }

func replaced(field string) api.FieldChange {
	return api.FieldChange{Field: field, Old: "stored", New: "new"}
}

// supply notes that a secret is no longer missing.
func (t *trial) supply(name, field string) {
	t.unseen[name] = append(t.unseen[name], api.FieldChange{Field: field, Old: "missing", New: "new"})
}

// replaceSecret is replace for what cannot be read back.
func (t *trial) replaceSecret(name, field string) {
	t.replace(name, field)
	t.loseSecret(name, field)
}

func (t *trial) loseSecret(name, field string) {
	t.result.Loses = append(t.result.Loses, "the "+field+" of "+name)
}

// unnamed returns the objects of a section that the file lacks, if they are to be removed.
func unnamed[T any](t *trial, kind string, all []T) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for i := 0; i < len(all) && t.request.Prune; i++ {
			name := strings.TrimSpace(kind + " " + configtext.KeyOf(reflect.ValueOf(all).Index(i)))
			if _, named := t.named[name]; !named && !yield(name, all[i]) {
				return
			}
		}
	}
}
