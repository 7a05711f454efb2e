// Package backup writes what a cluster cannot rebuild into one file, checks such a file, and
// puts it back on a node that is stopped.
//
// A backup holds the cluster state, the voicemail and the call records. It holds no registrations
// and no calls, which phones make anew. Beside it stand the configuration and the certificates of
// the node that made it, of a voter with the certificate authority.
// The file is a tar of manifest.json, the parts that it lists, the objects that the index lists,
// and the SHA-256 of all that stands before it. Parts and objects are encrypted, see Key. Few
// objects are in memory at a time. Format 2 has only the parts of the state and the node.
//
// A new backup restores by itself; earlier automatic ones become incremental. What cannot be
// fetched is left out, and named in the manifest. A restore stages the voicemail, and the
// Keeper of the started node loads it through the voicemail worker.
//
// A PN's backup has the subscribers and the shared records of its ring in the place of the cluster
// state. It is restored into a running ring, and overwrites nothing there. So is one user of any backup.
//
// A file is verified whole before anything is touched, and what a restore replaces is set aside,
// not removed. The node keeps the voicemail and the registrations of its own journal: see Kept.
// It also keeps the revocations of its own log: see Access.
//
// Failure modes: damage costs the recordings, call records or mailboxes that it touches, and they
// are named. A file with a damaged manifest, state or node part, of a later version or of another
// cluster is refused with a sentence that says so.
package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover"
	"bellwether/controller/state"
)

const (
	// Format is the version of the files that this package writes.
	Format       = 3
	manifestName = "manifest.json"
	stateName    = "state.age"
	nodeName     = "node.age"
	sumName      = "sha256"
	maxManifest  = 1 << 20
	maxNode      = 16 << 20

	// LacksInFormat2 is what no backup of format 2 has.
	LacksInFormat2 = "all voicemail and call records: an earlier release wrote it"
)

// Errors of a file that cannot be used.
var (
	ErrDamaged = errors.New("the backup is damaged")
	ErrNewer   = errors.New("the backup was made by a later version of bellwether")
	ErrKey     = errors.New("the key does not belong to the backup's cluster")
	ErrForeign = errors.New("the backup belongs to another cluster")
)

// Manifest says what a backup holds.
type Manifest struct {
	Format      int       `json:"format"`
	Schema      int       `json:"schema"` // of the cluster state
	Made        time.Time `json:"made"`
	Version     string    `json:"version"` // of the program that made it
	ClusterID   string    `json:"cluster_id"`
	Cluster     string    `json:"cluster"`
	Node        string    `json:"node"`  // on which it was made
	Index       uint64    `json:"index"` // of the cluster state
	Nodes       int       `json:"nodes"`
	Workers     int       `json:"workers"`
	Subscribers int       `json:"subscribers"`
	Parts       []Part    `json:"parts"`

	Contents api.BackupContents `json:"contents"`
	// Ring says that a PN made it. Cluster is the ring's domain then, and Nodes counts PNs.
	Ring bool `json:"ring,omitempty"`
	// Incremental says that some of its objects are only in later backups of its folder.
	Incremental bool `json:"incremental,omitempty"`
	// Serial orders the backups of a node, whatever its clock said. Releases up to 0.2.0 wrote none.
	Serial uint64 `json:"serial,omitempty"`
}

// Part is one file in a backup.
type Part struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// Create writes a backup of st and of a node to a new file at path, which must be absolute
// and not exist.
func Create(ctx context.Context, path string, cfg *config.Config, version string, st *state.State, now time.Time, src Source) (Manifest, error) {
	m := describe(st)
	m.Format, m.Schema, m.Made, m.Version, m.Node = Format, state.Version, now.UTC().Truncate(time.Second), version, cfg.Node.Name
	if err := create(ctx, path, cfg, &m, st, src); err != nil {
		return m, fmt.Errorf("create a backup: %w", err)
	}
	return m, nil
}

func create(ctx context.Context, path string, cfg *config.Config, m *Manifest, st *state.State, src Source) error {
	node, err := readNode(cfg)
	if err = cmp.Or(err, KeyOf(st).Save(cfg.Node.DataDir)); err != nil {
		return err
	}
	return createFile(ctx, path, cfg.Node.DataDir, KeyOf(st), m, stateName, func(w io.Writer) error { return state.EncodeSnapshot(w, st) }, node, src)
}

// createFile writes a backup whose first part is that of a cluster or a ring.
func createFile(ctx context.Context, path, dataDir string, key Key, m *Manifest, first string, write func(io.Writer) error, node Node, src Source) error {
	if !filepath.IsAbs(path) {
		return fmt.Errorf("%q is not an absolute path", path)
	}
	if err := os.MkdirAll(Dir(dataDir), 0o750); err != nil {
		return err
	}
	m.Serial = nextSerial(Dir(dataDir))
	fill := func(w *archiveWriter) error {
		if err := cmp.Or(
			w.addPart(first, key, write),
			w.addPart(nodeName, key, func(w io.Writer) error { return json.NewEncoder(w).Encode(node) }),
		); err != nil {
			return err
		}
		return collect(ctx, w, key, src)
	}
	return durable.Create(path, 0o600, durable.Seekable(func(f *os.File) error { return writeArchive(ctx, f, src.Disk, m, fill) }))
}

// describe says what a state holds.
func describe(st *state.State) Manifest {
	m := Manifest{ClusterID: st.ClusterID(), Cluster: st.Name(), Index: st.Index(), Subscribers: st.SubscriberCount()}
	for range st.Nodes() {
		m.Nodes++
	}
	for range st.Workers() {
		m.Workers++
	}
	return m
}

// ending is the end of a backup: the sum of what stands before it, as a file of
// the tar.
func ending(sum hash.Hash) []byte {
	var b bytes.Buffer
	t := tar.NewWriter(&b)
	text := hex.EncodeToString(sum.Sum(nil)) + "\n"
	// Writing to memory does not fail, nor does a header like this one.
	_ = t.WriteHeader(&tar.Header{Name: sumName, Mode: 0o600, Size: int64(len(text))})
	_, _ = io.WriteString(t, text)
	_ = t.Close()
	return b.Bytes()
}

// Backup is one that was verified.
type Backup struct {
	Manifest Manifest
	State    *state.State // nil in a PN's backup
	Ring     *Ring        // nil in a cluster's
	Node     Node

	// OldCredentials lets a restore bring back what was revoked or replaced after the backup; see Access.
	OldCredentials bool

	Expired    int   // messages whose retention has ended
	Unresolved error // says what an incremental backup has not found in its folder
	Damaged    error // says what is wrong with a file that can be restored all the same

	lossy    bool // Damaged names losses
	contents contents
	files    openFiles
}

// Verify reads all of a backup, and returns what it holds. With ErrKey, the sum of the
// first part is right. The caller closes the Backup, also after an error.
func Verify(ctx context.Context, path string, key Key, progress Progress) (b Backup, err error) {
	var open openFiles
	defer func() { b.files = append(b.files, open...) }()
	f, err := open.open(ctx, path, progress)
	if err != nil {
		return b, fmt.Errorf("verify a backup: %w", err)
	}
	if b, err = read(f, f.Size(), key, progress.begin(ctx, "checked", f.Size())); err == nil && b.Manifest.Format > 2 {
		err = b.verifyContents(ctx, path, progress)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return b, fmt.Errorf("verify %s: %w", path, err)
	}
	return b, nil
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format+"; use another backup, as 'bellwether backup list' shows on each node", append([]any{ErrDamaged}, args...)...)
}

func manifest(t *tar.Reader) (m Manifest, err error) {
	h, err := t.Next()
	if err != nil || h.Name != manifestName || h.Size > maxManifest {
		return m, damaged("it does not begin with %s", manifestName)
	}
	if err := json.NewDecoder(t).Decode(&m); err != nil {
		return m, damaged("its manifest: %w", err)
	}
	if m.Format > Format || m.Schema > state.Version {
		return m, fmt.Errorf("%w: it has format %d and schema %d, this program supports up to %d and %d; use version %.40q or a later one", ErrNewer, m.Format, m.Schema, Format, state.Version, m.Version)
	}
	if m.Format <= 2 {
		m.Contents = api.BackupContents{Lacks: []string{LacksInFormat2}}
	}
	return m, nil
}

func read(f io.ReaderAt, size int64, key Key, progress io.Writer) (b Backup, err error) {
	t := tar.NewReader(io.NewSectionReader(f, 0, size))
	if b.Manifest, err = manifest(t); err != nil {
		return b, err
	}
	if err := whole(f, size, progress); errors.Is(err, context.Canceled) {
		return b, err
	} else if err != nil {
		b.Damaged = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	b.contents.key = key
	if b.contents.entries, err = scan(f, size); err != nil && b.Damaged == nil {
		return b, err
	}
	if b.Manifest.Ring {
		err = b.essential(ringName, "the part with the subscribers", b.readRing())
	} else {
		err = b.essential(stateName, "the cluster state", b.readState())
	}
	if err == nil {
		err = b.essential(nodeName, "the part with the configuration and certificates", b.readNode())
	}
	if err == nil {
		err = b.checkManifest()
	}
	return b, err
}

func (b *Backup) readNode() error {
	r, err := b.contents.open(nodeName)
	if err != nil {
		return err
	}
	if err := json.NewDecoder(io.LimitReader(r, maxNode)).Decode(&b.Node); err != nil {
		return damaged("%w", err)
	}
	return nil
}

func (b *Backup) readState() error {
	r, err := b.contents.open(stateName)
	if err != nil {
		return err
	}
	if b.State, err = state.DecodeSnapshot(r); err != nil {
		return damaged("%w", err)
	}
	return nil
}

// whole checks the sum at the end of a backup.
func whole(f io.ReaderAt, size int64, progress io.Writer) error {
	sum := sha256.New()
	n := size - int64(len(ending(sum)))
	if n < 0 {
		return errors.New("it is truncated")
	}
	if _, err := io.Copy(io.MultiWriter(sum, progress), io.NewSectionReader(f, 0, n)); err != nil {
		return err
	}
	want := ending(sum)
	got := make([]byte, len(want))
	if _, err := f.ReadAt(got, n); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !bytes.Equal(got, want) {
		return errors.New("it is truncated or altered: checksum mismatch")
	}
	return nil
}

// Restored says what a restore did.
type Restored struct {
	Manifest Manifest `json:"manifest"`
	Aside    []string `json:"set_aside"` // folders as they were, under their new names
}

// unassigned is a state in which nobody is registered and no standby has records to be
// waited for, as a backup has no registrations.
func unassigned(st *state.State, node string) *state.State {
	all := []state.Command{failover.Restored(node, time.Now())}
	for _, k := range state.Kinds {
		for user, g := range st.Assignments(k) {
			all = append(all, state.Command{Unassign: &state.Unassign{Kind: k, User: user, Group: g}})
		}
	}
	for g := range st.Groups() {
		if g.Synced {
			all = append(all, state.Command{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: g.Standby()}})
		}
	}
	return unserveOthers(takeOverSingletons(apply(st, append(all, intoService(st, node)...)...), node), node)
}

// Target is the node on which a backup is restored.
type Target struct {
	DataDir, Node, ClusterID string
	RunDir                   string // may be ""
	NewAddresses             bool   // the service addresses change, so no registration is of use
	Controllers              []string
	Members                  state.Membership // of the configuration, for a backup that has none
	Disk                     Disk
	Progress                 Progress
}

// Restore puts a backup back on a node that is stopped: the node begins alone
// with its state and with what is Kept, and the other controllers come back without their logs. The
// node's log and its store are set aside.
func (b Backup) Restore(ctx context.Context, to Target) (Restored, error) {
	dataDir, node, clusterID := to.DataDir, to.Node, to.ClusterID
	m := b.Manifest
	out := Restored{Manifest: m, Aside: []string{}}
	if m.ClusterID != clusterID {
		return out, fmt.Errorf("restore a backup: %w: it belongs to cluster %s (%s), this node has a certificate of %s", ErrForeign, m.ClusterID, m.Cluster, clusterID)
	}
	staged := state.Set{Name: restoringSetting}
	if b.HasVoicemail() {
		staged.Value = node + " " + b.stagedName()
	}
	var aside, next string
	kept := b.Kept(to)
	undo, err := b.stage(ctx, to)
	if err == nil {
		next, err = kept.write(to)
	}
	if err == nil {
		aside, err = consensus.Restore(filepath.Join(dataDir, "raft"), node, to.Controllers, apply(kept.State, state.Command{Set: &staged}))
	}
	if err != nil {
		undo()
		return out, fmt.Errorf("restore a backup: %w", err)
	}
	if aside != "" {
		out.Aside = append(out.Aside, aside)
	}
	// Its records are of epochs that the restored state does not know of.
	store := filepath.Join(dataDir, "store")
	switch to, err := setAside(store); {
	case to != "":
		out.Aside = append(out.Aside, to)
	case err != nil:
		return out, fmt.Errorf("restore a backup: the cluster state is restored, but %s still exists; move it away: %w", store, err)
	}
	if err := cmp.Or(os.Rename(next, store), unstage(dataDir, b.stagedName()), identity.SaveMembers(dataDir, kept.State.Membership())); err != nil {
		return out, fmt.Errorf("restore a backup: %w", err)
	}
	if err := os.RemoveAll(identity.SchemaFile(dataDir)); err != nil { // what a later version wrote is set aside
		return out, fmt.Errorf("restore a backup: %w", err)
	}
	return out, nil
}

// setAside gives a folder another name; "" if it is not there.
func setAside(dir string) (string, error) {
	to := fmt.Sprintf("%s.before-restore-%s", dir, time.Now().UTC().Format("20060102T150405.000"))
	switch err := os.Rename(dir, to); {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	}
	return to, nil
}
