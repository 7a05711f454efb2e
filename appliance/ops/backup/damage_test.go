package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
)

// sample is a small backup with two mailboxes, each with a greeting and a message, and a call record.
type sample struct {
	*office
	data  []byte
	parts []samplePart
	dir   string
}

type samplePart struct {
	name       string
	start, end int    // of the content
	lack       string // what Lacks says without it; "": it is essential
}

func newSample(t *testing.T, ring bool) sample {
	s := sample{office: emptyOffice(t), dir: t.TempDir()}
	for _, user := range []string{alice, bob} {
		must(t, s.mailbox(user).Apply(t.Context(), voicemail.Change{Greeting: noise(300)}))
		s.leave(user, 400)
	}
	s.calls = []byte(`{"id":"1"}` + "\n")
	if ring {
		s.Ring = func(context.Context) Ring { return Ring{Domain: "x", PNs: 1} }
		must(t, KeyOf(s.st).Save(s.Config.Node.DataDir))
	}
	file := s.backUp()
	c := opened(t, file).contents
	lacks := map[string]string{voicemailName: "mailboxes and attendants", indexName: indexName}
	for i, what := range []string{"greetings and prompts of " + alice, "greetings and prompts of " + bob, "messages of " + alice, "messages of " + bob, callFile} {
		lacks[c.objects[i].Name] = what
	}
	for _, name := range c.entries.inOrder() {
		_, at, size := c.entries[name].Outer()
		s.parts = append(s.parts, samplePart{name, int(at), int(at + size), lacks[name]})
	}
	var err error
	s.data, err = os.ReadFile(file)
	must(t, err)
	return s
}

func (s sample) verify(data []byte) (Backup, error) {
	file := filepath.Join(s.dir, "copy")
	must(s.t, os.WriteFile(file, data, 0o600))
	return Verify(s.t.Context(), file, KeyOf(s.st), nil)
}

func held(c api.BackupContents) int { return c.Messages + c.Greetings + c.CallRecords }

// wantLoaded loads a backup, and checks that it brings what it has counted, and only true audio.
func (s sample) wantLoaded(b Backup) {
	s.t.Helper()
	to, got := &office{t: s.t, store: &kvtest.Store{}}, 0
	must(s.t, b.LoadVoicemail(s.t.Context(), Running{Store: to.store}, nil), b.EachCallFile(func(_ string, r io.Reader) error {
		data, err := io.ReadAll(r)
		got += bytes.Count(data, []byte{'\n'})
		return err
	}))
	for _, user := range []string{alice, bob} {
		box := to.mailbox(user)
		if got += len(box.Messages); box.Greeting.Size > 0 {
			got++
		}
	}
	all := s.dump()
	if slices.ContainsFunc(to.dump(), func(line string) bool { return !slices.Contains(all, line) }) || got != held(b.Manifest.Contents) {
		s.t.Errorf("%d of %+v are restored, or something else", got, b.Manifest.Contents)
	}
}

// wantWarning checks that the warning names each loss, or says that there is none.
func (s sample) wantWarning(b Backup, err error) {
	s.t.Helper()
	lacks, warning := b.Manifest.Contents.Lacks, b.Warning()
	if err != nil || slices.Contains(lacks, LacksInFormat2) {
		return
	}
	if !strings.Contains(warning, strings.Join(lacks, "; ")) || strings.Contains(warning, "no mailbox, recording or call record is lost") != (len(lacks) == 0) {
		s.t.Errorf("it lacks %q, and the warning is %q", lacks, warning)
	}
}

// wantFlip flips a bit in the header or the content of a part.
func (s sample) wantFlip(p samplePart, at int) {
	s.t.Helper()
	data := bytes.Clone(s.data)
	data[at] ^= 1 << (at % 8)
	b, err := s.verify(data)
	s.t.Cleanup(func() { b.Close() })
	s.wantWarning(b, err)
	c := b.Manifest.Contents
	switch harmless := err == nil && len(c.Lacks) == 0 && held(c) == 5; {
	case err == nil && b.Damaged == nil:
		s.t.Errorf("byte %d, of %s: the damage is not noticed", at, p.name)
	case harmless:
	case p.name == manifestName && (err == nil && held(c) == 5 || errors.Is(err, ErrNewer)):
	case p.name == manifestName && errors.Is(err, ErrDamaged):
	case p.lack == "":
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), p.name) {
			s.t.Errorf("byte %d, of %s: %v", at, p.name, err)
		}
	case err != nil || len(c.Lacks) != 1 || !strings.Contains(c.Lacks[0], p.lack):
		s.t.Errorf("byte %d, of %s: %v; it lacks %q, want %q", at, p.name, err, c.Lacks, p.lack)
	case isObject(p.name) && held(c) != 4, p.name == indexName && held(c) != 5:
		s.t.Errorf("byte %d, of %s: it holds %+v", at, p.name, c)
	default:
		s.wantLoaded(b)
	}
}

// wantCut truncates the backup.
func (s sample) wantCut(at int) {
	s.t.Helper()
	objects, usable := 0, true
	for _, p := range s.parts {
		if isObject(p.name) && p.end <= at {
			objects++
		}
		usable = usable && (p.end <= at || p.lack != "" || p.name == sumName)
	}
	b, err := s.verify(s.data[:at])
	s.t.Cleanup(func() { b.Close() })
	s.wantWarning(b, err)
	switch c := b.Manifest.Contents; {
	case !usable && errors.Is(err, ErrDamaged):
	case err != nil || b.Damaged == nil || held(c) != objects || objects < 5 && len(c.Lacks) == 0:
		s.t.Errorf("cut at %d, after %d objects: %v; it holds %+v", at, objects, err, c)
	default:
		s.wantLoaded(b)
	}
}

// Bad input (a damaged backup): an altered or truncated backup costs only the parts that are hit,
// and names them. Without an essential part it is refused.
//
//test:long -run ^a_cluster
func TestDamageCostsOnlyItsPart(t *testing.T) {
	for name, ring := range map[string]bool{"a cluster's": false, "a ring's": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSample(t, ring)
				for _, p := range s.parts {
					for _, at := range []int{p.start - tarBlock, p.start, p.start + 40, (p.start + p.end) / 2, p.end - 1} {
						s.wantFlip(p, at)
						s.wantCut(at)
					}
					s.wantCut(p.end)
				}
			})
		})
	}
}

func TestADamagedBackupIsRestoredOnANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newSample(t, false), emptyOffice(t)
		i := slices.IndexFunc(s.parts, func(p samplePart) bool { return p.lack == "messages of "+bob })
		file := filepath.Join(s.dir, "cut")
		must(t, os.WriteFile(file, s.data[:s.parts[i].end-1], 0o600))
		must(t, o.restore(file))
		o.start()
		o.wantMessages(alice, 1)
		o.wantMessages(bob, 0)
		o.wantAlarm("")

		must(t, os.WriteFile(file+".tar", s.data, 0o600))
		s.data[s.parts[i].end-1] ^= 1
		b, err := s.verify(s.data)
		if b.Close(); err != nil || held(b.Manifest.Contents) != 5 {
			t.Errorf("beside a backup with the same recording, it holds %+v, %v", b.Manifest.Contents, err)
		}
	})
}

func TestADamagedPieceOfCallRecordsCostsOnlyItsLines(t *testing.T) {
	o, line := emptyOffice(t), `{"id":"`+strings.Repeat("x", 990)+`"}`+"\n"
	o.calls = []byte(strings.Repeat(line, 2500))
	file := o.backUp()
	data, err := os.ReadFile(file)
	data[len(data)/2] ^= 1
	must(t, err, os.WriteFile(file, data, 0o600))
	b, want := opened(t, file), 2500-1050
	must(t, b.EachCallFile(func(_ string, r io.Reader) error {
		got, err := io.ReadAll(r)
		if string(got) != strings.Repeat(line, want) || b.Manifest.Contents.CallRecords != want {
			t.Errorf("got %d bytes and %+v, want %d lines", len(got), b.Manifest.Contents, want)
		}
		return err
	}))
}

func TestAGzippedBackupReadsLikeAPlainOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSample(t, false)
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		_, err := z.Write(s.data)
		must(t, err, z.Close())
		for size, damage := range map[int]bool{packed.Len(): false, packed.Len() - 400: true} {
			b, err := s.verify(packed.Bytes()[:size])
			if err != nil || (b.Damaged != nil) != damage || held(b.Manifest.Contents) != 5 {
				t.Fatalf("%d of %d bytes: %v, %v, %+v", size, packed.Len(), err, b.Damaged, b.Manifest.Contents)
			}
			s.wantLoaded(b)
			b.Close()
		}
		must(t, os.Rename(filepath.Join(s.dir, "copy"), filepath.Join(s.dir, "b.tar.gz")))
		all, err := List(s.dir)
		if left, _ := os.ReadDir(s.dir); err != nil || len(all) != 1 || all[0].Contents.Messages != 2 || len(left) != 1 {
			t.Errorf("the folder has %v, listed as %s", left, fmt.Sprint(all, err))
		}
	})
}
