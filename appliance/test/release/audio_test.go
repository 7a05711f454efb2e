//go:build soak

package release

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/ha"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/packaging/eventually"
)

const (
	perMailbox = 20
	month      = 30 * 24 * time.Hour
	copyWithin = 5 * time.Minute
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// message is one of a row of voice messages, each of 30 s.
type message int

func (m message) user() string  { return fmt.Sprintf("sip:%d@%s", 1000+m/perMailbox, clusterDomain) }
func (m message) id() string    { return fmt.Sprintf("%08d", m) }
func (m message) blob() kv.Blob { return kv.Blob{ID: m.id() + "abcdefghijkl", Size: 30 * g711.Rate} }
func (m message) audio() []byte { return bytes.Repeat([]byte(m.id()), m.blob().Size/8) }

type writer = func(ctx context.Context, id string, audio []byte, ttl time.Duration) error

// storeAll stores the messages of a range, several at a time.
func storeAll(t testing.TB, from, to message, records kv.Records, write writer) {
	t.Helper()
	var all errgroup.Group
	all.SetLimit(16)
	for m := from; m < to; m++ {
		all.Go(func() error { return m.store(t.Context(), records, write) })
	}
	must(t, all.Wait())
}

func (m message) store(ctx context.Context, records kv.Records, write writer) error {
	if err := write(ctx, m.blob().ID, m.audio(), month); err != nil {
		return err
	}
	value, _ := json.Marshal(map[string]any{"from": "Alice <sip:1002@example.org>", "number": "1002", "received": time.Now(), "audio": m.blob()})
	return records.Put(ctx, m.user(), kv.Record{Name: "voicemail/settings", Value: []byte("{}")},
		kv.Record{Name: "voicemail/message/" + m.id(), Value: value, TTL: month})
}

// stoppedGroup writes the records of the mailboxes into the journal of a node that is stopped.
type stoppedGroup struct {
	kv.Records
	journal *ha.Journal
	group   uint32
}

func (s stoppedGroup) Put(_ context.Context, key string, records ...kv.Record) error {
	done := make(chan error, len(records))
	for _, r := range records {
		var expires time.Time
		if r.TTL != 0 {
			expires = time.Now().Add(r.TTL)
		}
		s.journal.Put(s.group, "kv/"+key+"\x00"+r.Name, r.Value, expires, func(err error) { done <- err })
	}
	return <-done
}

// office is three nodes with the mailboxes on n1, and their standby on n2.
type office struct {
	testing.TB
	*localcluster.Cluster
}

func startOffice(t testing.TB, binary string, messages message) office {
	spec := localSpec(clusterDomain, 3)
	spec.Binary, spec.Nodes[0].Workers = filepath.Join(e2e.Dir(t), "launcher"), append(spec.Nodes[0].Workers, "v1")
	must(t, os.WriteFile(spec.Binary, []byte(launcher), 0o700))
	o := office{t, e2e.Create(t, spec)}
	for _, n := range o.Nodes {
		must(t, os.Symlink(binary, program(n)))
	}
	must(t, o.Start())
	o.await(func() error { return o.Ready(t.Context()) })
	o.await(func() error {
		if o.mailboxes().Standby != "" { // the leader has added one
			return nil
		}
		return o.command("worker add v2 --kind voicemail --node n2 --yes")
	})
	var all []api.NewSubscriber
	for m := message(0); m < messages; m += perMailbox {
		impi := strings.TrimPrefix(m.user(), "sip:")
		all = append(all, api.NewSubscriber{IMPI: impi, Realm: clusterDomain, Identities: []api.Identity{{URI: m.user()}}, HA1: api.Credentials{MD5: strings.Repeat("0", 32)}})
	}
	_, err := o.Nodes[0].Admin.ImportSubscribers(t.Context(), all)
	must(t, err)
	o.await(o.inSync)
	return o
}

func (o office) await(missing func() error) {
	o.Helper()
	eventually.NoError(o.TB, copyWithin, missing)
}

func (o office) command(line string) error {
	n := o.Nodes[2]
	_, err := output(exec.Command(program(n), append(strings.Fields(line), "-c", n.ConfigFile())...))
	return err
}

func (o office) mailboxes() api.Worker {
	st, _ := o.Nodes[2].Admin.Status(o.Context())
	if i := slices.IndexFunc(st.Workers, func(w api.Worker) bool { return w.ID == "v1" }); i >= 0 {
		return st.Workers[i]
	}
	return api.Worker{}
}

func (o office) inSync() error {
	if w := o.mailboxes(); !w.Synced || !w.Connected {
		return fmt.Errorf("the mailboxes are at %+v", w)
	}
	return nil
}

// whileStopped changes the data of both nodes of the pair.
func (o office) whileStopped(change func(dataDir string, records kv.Records)) {
	group := o.mailboxes().Group
	must(o, o.Stop())
	for _, n := range o.Nodes[:2] {
		j, err := ha.OpenJournal(filepath.Join(n.DataDir(), "store"), ha.Options{Identity: o.ID + "/" + n.Name})
		must(o, err)
		change(n.DataDir(), stoppedGroup{journal: j, group: group})
		must(o, j.Close())
	}
	must(o, o.Start())
	o.await(o.inSync)
}

func (o office) storeChunks(messages message) {
	o.whileStopped(func(_ string, records kv.Records) {
		storeAll(o, 0, messages, records, kvtest.Chunks{Records: records}.WriteBlob)
	})
}

func (o office) awaitMetrics(lines ...string) {
	o.Helper()
	o.await(func() error {
		resp, err := http.Get(o.Nodes[2].HTTP() + "/metrics")
		if err != nil {
			return err
		}
		text, err := io.ReadAll(resp.Body)
		for _, line := range lines {
			if !bytes.Contains(text, []byte("\nbellwether_"+line)) {
				err = fmt.Errorf("the metrics lack %s", line)
			}
		}
		return errors.Join(err, resp.Body.Close())
	})
}

func (o office) awaitFiles(n message) {
	o.Helper()
	o.awaitMetrics(fmt.Sprintf("voicemail_files{state=\"stored\"} %d\n", n), "voicemail_unmigrated_bytes 0\n", "voicemail_copies 2\n")
}

func (o office) plays(messages message) {
	o.Helper()
	for m := range messages {
		o.await(func() error {
			got, err := o.Nodes[2].Admin.VoiceMessage(o.Context(), m.user(), m.id())
			if err == nil && !bytes.Equal(got, wav.Encode(g711.PCMU.Decode(nil, m.audio()))) {
				o.Fatalf("message %d has changed", m)
			}
			return err
		})
	}
}

func TestAClustersAudioMigratesWhenAllUpgradeTogether(t *testing.T) {
	const messages = 60
	o := startOffice(t, build(t, chunkRelease), messages)
	n1, n2 := o.Nodes[0], o.Nodes[1]
	o.storeChunks(messages)
	o.plays(3)
	_, err := o.Nodes[2].Admin.SetMailbox(t.Context(), "1000", api.MailboxChange{Greeting: wav.Encode(make([]int16, g711.Rate))})
	must(t, errors.Join(err, o.Stop()))
	for _, n := range o.Nodes {
		must(t, errors.Join(os.Remove(program(n)), os.Symlink(e2e.Binary(t), program(n))))
	}
	must(t, o.Start())
	o.await(o.inSync)
	eventually.True(t, copyWithin, "the migration begins", func() bool { return len(audioFiles(n1.DataDir())) > 3 })
	n1.Kill()
	t.Logf("n1 was killed with %d files", len(audioFiles(n1.DataDir())))
	o.plays(messages)

	must(t, errors.Join(os.RemoveAll(filepath.Join(n1.DataDir(), filestore.Folder)), n1.Start()))
	eventually.True(t, copyWithin, "the emptied standby is filled", func() bool { return len(audioFiles(n1.DataDir())) == messages+1 })
	o.awaitFiles(messages + 1)
	for _, file := range audioFiles(n2.DataDir())[:10] {
		must(t, os.Truncate(file, 100))
	}
	o.plays(messages)

	lost := message(messages - 1)
	for _, n := range o.Nodes[:2] {
		must(t, os.Remove(audioFiles(n.DataDir())[lost]))
	}
	if _, err := n1.Admin.VoiceMessage(t.Context(), lost.user(), lost.id()); !strings.Contains(fmt.Sprint(err), kv.ErrIncomplete.Error()) {
		t.Errorf("a message without audio: %v", err)
	}
	o.awaitMetrics(`alarm{acknowledged="false",code="voicemail_audio_lost"`)
	n2.Kill()
	o.plays(lost)
}

func startRing(t testing.TB, binary string, size int) (ring []*localring.PN) {
	for address := localhost; len(ring) < size; address = address.Next() {
		pn := &localring.PN{Binary: binary, Flags: []string{"--address", address.String()}}
		if pn.Dir = e2e.Dir(t); len(ring) == 0 {
			must(t, pn.Found(clusterDomain))
		} else {
			must(t, pn.Join(t.Context(), ring[0]))
		}
		t.Cleanup(func() { localring.Kill(pn) })
		ring = append(ring, pn)
	}
	return ring
}

// awaitRingFiles waits until each PN has every file, and no chunks.
func awaitRingFiles(t testing.TB, at *localring.PN, n int) {
	t.Helper()
	eventually.NoError(t, copyWithin, func() error {
		ring, err := at.Ring(t.Context())
		for _, pn := range ring.PNs {
			if s := pn.Storage; s == nil || s.Files != n || s.InMemory > 0 {
				return fmt.Errorf("%s has %+v", pn.Address, s)
			}
		}
		return err
	})
}

func TestARingsAudioMigratesWhenAllUpgradeTogether(t *testing.T) {
	const messages = 60
	released := build(t, chunkRelease)
	ring := startRing(t, released, 3)
	records := releasedPN{socket: ring[0].Socket()}
	storeAll(t, 0, messages, records, kvtest.Chunks{Records: records}.WriteBlob)
	plays := func(audio kv.Audio) {
		t.Helper()
		for m := range message(messages) {
			if got, err := audio.ReadBlob(t.Context(), m.blob()); !bytes.Equal(got, m.audio()) {
				t.Fatalf("message %d: %v", m, err)
			}
		}
	}
	for _, pn := range ring {
		must(t, pn.Stop())
	}
	for _, pn := range ring {
		pn.Binary = e2e.Binary(t)
		must(t, pn.Run())
	}
	eventually.True(t, copyWithin, "the migration begins", func() bool { return len(audioFiles(ring[0].Dir)) > 3 })
	localring.Kill(ring...)
	t.Logf("all were killed with %d files", len(audioFiles(ring[0].Dir)))
	for _, pn := range ring {
		must(t, pn.Run())
	}
	awaitRingFiles(t, ring[0], messages)
	if keys, err := ring[1].Keys(t.Context(), "", 10); len(keys) != messages/perMailbox {
		t.Errorf("the ring lists %q, %v", keys, err)
	}
	list, err := output(exec.Command(ring[0].Binary, "pn", "list", "--dir", ring[0].Dir))
	if t.Logf("%s", list); bytes.Count(list, []byte(" 14 of ")) != len(ring) {
		t.Errorf("pn list does not show the use: %v", err)
	}
	localring.Kill(ring[:2]...)
	plays(ring[2])
	if ring[0].Binary = released; ring[0].Run() == nil {
		t.Error("the release runs on a directory with audio files")
	}
}
