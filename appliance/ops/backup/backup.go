// Package backup writes the cluster state into one file, checks such a file, and
// puts it back on a node that is stopped.
//
// A backup holds what the cluster state holds: nodes, workers, subscribers with
// their secrets, settings, bans, the audit log. It holds no registrations and no
// calls, which phones make anew. Beside it stand the configuration and the certificates of
// the node that made it, of the founder with the certificate authority.
// The file is a tar of manifest.json, the parts that it lists, and the SHA-256 of
// all that stands before it. The parts are encrypted, see Key.
//
// A file is verified whole before anything is touched, and what a restore
// replaces is set aside, not removed. Failure modes: a file that is cut short,
// altered, of a later version or of another cluster is refused with a sentence
// that says so.
package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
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
	"bellwether/controller/consensus"
	"bellwether/controller/failover"
	"bellwether/controller/state"
)

const (
	// Format is the version of the files that this package writes.
	Format       = 2
	manifestName = "manifest.json"
	stateName    = "state.age"
	nodeName     = "node.age"
	sumName      = "sha256"
	maxManifest  = 1 << 20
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
}

// Part is one file in a backup.
type Part struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// Create writes a backup of st and of a node to a new file at path, which must be absolute
// and not exist.
func Create(path string, cfg *config.Config, version string, st *state.State, now time.Time) (Manifest, error) {
	m := describe(st)
	m.Format, m.Schema, m.Made, m.Version, m.Node = Format, state.Version, now.UTC().Truncate(time.Second), version, cfg.Node.Name
	if err := create(path, cfg, &m, st); err != nil {
		return m, fmt.Errorf("create a backup: %w", err)
	}
	return m, nil
}

func create(path string, cfg *config.Config, m *Manifest, st *state.State) error {
	if !filepath.IsAbs(path) {
		return fmt.Errorf("%q is not an absolute path", path)
	}
	node, err := readNode(cfg)
	if err = cmp.Or(err, KeyOf(st).Save(cfg.Node.DataDir), os.MkdirAll(Dir(cfg.Node.DataDir), 0o750)); err != nil {
		return err
	}
	// The manifest comes first and has the sums of the parts, so these wait in a file without a name.
	parts, err := os.CreateTemp(filepath.Dir(path), ".bellwether-")
	if err != nil {
		return err
	}
	defer parts.Close()
	size := int64(0)
	add := func(name string, write func(io.Writer) error) error {
		sum := sha256.New()
		sealed := KeyOf(st).seal(io.MultiWriter(parts, sum), write)
		end, err := parts.Seek(0, io.SeekCurrent)
		m.Parts, size = append(m.Parts, Part{name, end - size, hex.EncodeToString(sum.Sum(nil))}), end
		return cmp.Or(sealed, err)
	}
	if err := cmp.Or(
		os.Remove(parts.Name()),
		add(stateName, func(w io.Writer) error { return state.EncodeSnapshot(w, st) }),
		add(nodeName, func(w io.Writer) error { return json.NewEncoder(w).Encode(node) }),
	); err != nil {
		return err
	}
	return durable.Create(path, 0o600, func(w io.Writer) error { return write(w, *m, io.NewSectionReader(parts, 0, size)) })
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

func write(f io.Writer, m Manifest, parts io.Reader) error {
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	sum := sha256.New()
	t := tar.NewWriter(io.MultiWriter(f, sum))
	if err := t.WriteHeader(&tar.Header{Name: manifestName, Mode: 0o600, Size: int64(len(text)), ModTime: m.Made}); err != nil {
		return err
	}
	if _, err := t.Write(text); err != nil {
		return err
	}
	for _, p := range m.Parts {
		if err := t.WriteHeader(&tar.Header{Name: p.Name, Mode: 0o600, Size: p.Size, ModTime: m.Made}); err != nil {
			return err
		}
		if _, err := io.CopyN(t, parts, p.Size); err != nil {
			return err
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	_, err = f.Write(ending(sum))
	return err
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
	State    *state.State
	Node     Node
}

// Verify reads all of a backup, and returns what it holds. ErrKey is the last thing to be
// wrong: the sums are right then.
func Verify(path string, key Key) (b Backup, err error) {
	f, err := os.Open(path)
	if err != nil {
		return b, fmt.Errorf("verify a backup: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return b, fmt.Errorf("verify a backup: %w", err)
	}
	if b, err = read(f, info.Size(), key); err != nil {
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
	return m, nil
}

func read(f io.ReaderAt, size int64, key Key) (b Backup, err error) {
	t := tar.NewReader(io.NewSectionReader(f, 0, size))
	if b.Manifest, err = manifest(t); err != nil {
		return b, err
	}
	if err := whole(f, size); err != nil {
		return b, damaged("%w", err)
	}
	part := func(name string) (io.Reader, error) {
		if h, err := t.Next(); err != nil || h.Name != name {
			return nil, damaged("it holds no %s", name)
		}
		return key.open(t)
	}
	r, err := part(stateName)
	if err != nil {
		return b, err
	}
	if b.State, err = state.DecodeSnapshot(r); err != nil {
		return b, damaged("%w", err)
	}
	if id := b.State.ClusterID(); id == "" || id != b.Manifest.ClusterID {
		return b, damaged("its cluster was not bootstrapped, or does not match its manifest")
	}
	if r, err = part(nodeName); err != nil {
		return b, err
	}
	if err := json.NewDecoder(r).Decode(&b.Node); err != nil {
		return b, damaged("%w", err)
	}
	return b, nil
}

// whole checks the sum at the end of a backup.
func whole(f io.ReaderAt, size int64) error {
	sum := sha256.New()
	n := size - int64(len(ending(sum)))
	if n < 0 {
		return errors.New("it is truncated")
	}
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, n)); err != nil {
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
// waited for, as the stores of registrations do not come back with it.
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
	st, _ = st.Apply(st.Index()+1, append(all, intoService(st, node)...))
	return st
}

// Restore puts a backup back on a node that is stopped: the node begins alone
// with its state, but nobody registered, and the other controllers come back without their logs. The
// node's log and its store of registrations are set aside.
func (b Backup) Restore(dataDir, node, clusterID string, controllers []string) (Restored, error) {
	m, st := b.Manifest, b.State
	out := Restored{Manifest: m, Aside: []string{}}
	if m.ClusterID != clusterID {
		return out, fmt.Errorf("restore a backup: %w: it belongs to cluster %s (%s), this node has a certificate of %s", ErrForeign, m.ClusterID, m.Cluster, clusterID)
	}
	aside, err := consensus.Restore(filepath.Join(dataDir, "raft"), node, controllers, unassigned(st, node))
	if err != nil {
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
	if err := identity.SaveMembers(dataDir, st.Membership()); err != nil {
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
