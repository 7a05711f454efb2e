package backup

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/scscf"
	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemailworker"
)

const (
	nextStore = "store.restoring" // takes the place of the store last
	gapName   = "restored.json"   // in the store: a gap
)

// Kept is what a restore takes over from the journal and the log of its node.
type Kept struct {
	// State is the cluster state with which the node starts.
	State *state.State
	// Unread says why the journal, or a part of it, is not kept; "" also if there is none.
	Unread string
	// Phones counts the registrations.
	Phones int
	// Voicemail has no records if the node has no copy of the mailboxes.
	Voicemail voicemailworker.Kept
	// Later says that the node's voicemail is later than the backup's, and prevails.
	Later bool
	// Access is what the node's logs say of the backup's users, administrators and nodes.
	Access Access

	journal ha.Contents
	gap     gap
}

// gap is a time whose changes a store lacks, since it began with an earlier backup.
type gap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Kept reads the journal and the log of a node, and changes nothing.
func (b Backup) Kept(to Target) Kept {
	st, access := b.keepRevoked(to)
	k := Kept{State: unassigned(st, to.Node), Access: access, gap: gap{b.Manifest.Made, time.Now()}}
	dir, o := filepath.Join(to.DataDir, "store"), to.journal()
	if _, err := os.Lstat(dir); err != nil { // an interrupted restore has set it aside
		dir = filepath.Join(to.DataDir, nextStore)
	}
	var err error
	if k.journal, err = ha.ReadJournal(dir, o); errors.Is(err, ha.ErrIdentity) {
		k.Unread = "it belongs to another cluster or node"
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		k.Unread = err.Error()
	} else {
		k.Unread = k.journal.Damage
	}
	var earlier gap
	text, _ := smallfile.Read(filepath.Join(dir, gapName))
	_ = json.Unmarshal(text, &earlier) // most stores have none
	made := b.Manifest.Made
	followed := k.Unread == "" && lastWrite(dir, o.Overflow).After(made) && (!made.After(earlier.From) || made.After(earlier.To))
	later := func(id state.GroupID) bool { return followed && inSync(b.State, id, to.Node, k.journal.Epochs[id]) }

	all := k.journal.Records
	k.journal.Records = nil
	k.keepVoicemail(b, all, to.Node, later)
	if !to.NewAddresses {
		k.keepRegistrations(all, to.Node, later)
	}
	for _, r := range all {
		// Of a CSCF's calls only the finished records are kept: the rest names users of another state.
		g, _ := k.State.Group(r.Group)
		if strings.HasPrefix(r.Key, charging.Prefix) || g.Kind.RecordsOnly() && later(g.ID) && !voicemailworker.IsStored(r) {
			k.keep(r, to.Node)
		}
	}
	if k.Later {
		k.gap = earlier
	}
	return k
}

// AddedWorkers returns the ids of the workers that the state of the backup lacks.
func (k Kept) AddedWorkers(saved *state.State) (ids []string) {
	for w := range k.State.Workers() {
		if _, known := saved.Worker(w.ID); !known {
			ids = append(ids, w.ID)
		}
	}
	return ids
}

// journal returns the options by which the node's worker process opens its journal.
func (to Target) journal() ha.Options {
	o := ha.Options{Identity: to.ClusterID + "/" + to.Node, Watermark: filepath.Join(to.DataDir, "raft", "store.watermark")}
	o.Clock = ha.OpenSteadyClock(to.DataDir, slog.New(slog.DiscardHandler)) // the worker process logs the same
	if to.RunDir != "" {
		o.Overflow = filepath.Join(to.RunDir, "journal.overflow")
	}
	return o
}

// lastWrite returns when a file in some folders was last changed.
func lastWrite(dirs ...string) (last time.Time) {
	for _, dir := range dirs {
		all, _ := os.ReadDir(dir)
		for _, e := range all {
			if info, err := e.Info(); err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
	}
	return last
}

// inSync reports whether a node's copy of a group, last written in an epoch, has all that the
// group had in a state. A copy without an epoch is that of a restore.
func inSync(st *state.State, id state.GroupID, node string, epoch uint64) bool {
	g, _ := st.Group(id)
	standby, _ := st.Worker(g.Standby())
	return epoch == 0 || epoch > g.Epoch || epoch == g.Epoch && (st.ActiveNode(id) == node || g.Synced && standby.Node == node)
}

// keep adds a record, and has the node serve its group, since the other nodes return without
// records. It reports false if the restored state does not let it.
func (k *Kept) keep(r ha.Record, node string) bool {
	g, known := k.State.Group(r.Group)
	if known && k.State.ActiveNode(g.ID) != node {
		k.State = takeOver(k.State, g, node)
	}
	if !known || k.State.ActiveNode(g.ID) != node {
		return false
	}
	k.journal.Records = append(k.journal.Records, r)
	return true
}

func (k *Kept) keepVoicemail(b Backup, all []ha.Record, node string, later func(state.GroupID) bool) {
	stored := slices.DeleteFunc(slices.Clone(all), func(r ha.Record) bool { return !voicemailworker.IsStored(r) })
	if len(stored) == 0 {
		return
	}
	from := slices.MaxFunc(stored, func(a, b ha.Record) int { return cmp.Compare(a.Seq, b.Seq) }).Group
	stored = slices.DeleteFunc(stored, func(r ha.Record) bool { return r.Group != from })
	if _, used := k.State.VoicemailGroup(); !used { // the first mailbox is later than the backup
		k.State = apply(k.State, state.Command{Set: &state.Set{Name: plan.VoicemailEverywhereSetting, Value: "yes"}},
			state.Command{Set: &state.Set{Name: plan.VoicemailStandbySetting, Value: "yes"}})
		k.State = addVoicemailWorker(k.State, firstVoicemailWorker(k.State, node), node)
	}
	g, _ := k.State.VoicemailGroup()
	if k.State.ActiveNode(g.ID) != node {
		return
	}
	saved := map[string][]kv.Record{}
	_ = b.contents.eachKey(func(s savedKey) error { // Verify has named what cannot be read
		saved[s.Key] = b.contents.usable(s, time.Now())
		return nil
	})
	k.Later = later(from)
	k.Voicemail = voicemailworker.Keep(k.State, stored, saved, k.Later)
	for _, r := range k.Voicemail.Records {
		r.Group = g.ID
		k.keep(r, node)
	}
}

// keepRegistrations keeps those of the restored subscribers. A binding does not say whose it is,
// so it is kept only with the registration that leads to it.
func (k *Kept) keepRegistrations(all []ha.Record, node string, later func(state.GroupID) bool) {
	sealer, err := token.NewSealer(k.State.ClusterID(), k.State.Secret())
	if err != nil {
		return // no worker starts with such a state
	}
	// A user who has moved has records in two groups, and belongs to that with the later one.
	slices.SortFunc(all, func(a, b ha.Record) int { return a.Expires.Compare(b.Expires) })
	groups, bound := map[state.Assign]state.GroupID{}, map[token.Token]bool{}
	for _, r := range all {
		impi, bindings := scscf.Restorable(k.State, sealer, r)
		if impi == "" {
			continue
		}
		if kept := k.keep(r, node); kept {
			groups[state.Assign{Kind: state.SCSCF, User: impi}] = r.Group
			for _, t := range bindings {
				bound[t] = t.Mode == token.Binding
			}
		}
	}
	for _, r := range all {
		t, aor := pcscf.BindingOf(r)
		if !bound[t] || aor == "" && !later(r.Group) { // an outdated security association would admit replays
			continue
		}
		if kept := k.keep(r, node); kept && aor != "" {
			groups[state.Assign{Kind: state.PCSCF, User: aor}] = r.Group
			k.Phones++
		}
	}
	var cmds []state.Command
	for a, group := range groups {
		a.Hint = group
		cmds = append(cmds, state.Command{Assign: &a})
	}
	k.State = apply(k.State, cmds...)
}

// write makes the node's next store, and returns its path.
func (k Kept) write(to Target) (string, error) {
	dir := filepath.Join(to.DataDir, nextStore)
	if err := os.RemoveAll(dir); err != nil {
		return dir, err
	}
	if err := ha.WriteJournal(dir, k.journal, to.journal()); err != nil {
		return dir, err
	}
	text, err := json.Marshal(k.gap)
	return dir, cmp.Or(err, durable.WriteFile(filepath.Join(dir, gapName), text, 0o600))
}
