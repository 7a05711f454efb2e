package filestore

import (
	"crypto/sha256"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"bellwether/controller/machine"
	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/media/mediaserver/kv"
)

func TestStoredFilesAndEntriesLoadWhole(t *testing.T) {
	dir, b, sum := t.TempDir(), kv.Blob{ID: "abc", Size: 5}, sha256.Sum256([]byte("abc.5audio"))
	if err := os.WriteFile(filepath.Join(dir, "abc.5"), append(sum[:], "audio"...), 0o600); err != nil {
		t.Fatal(err)
	}
	if audio, err := OpenDir(machine.Machine{}, dir).Read(b); string(audio) != "audio" || keyOf(b) != "audio/abc.5" {
		t.Errorf("%s is %q, %v", keyOf(b), audio, err)
	}
	got := entryOf(kv.Record{Value: []byte(`{"deleted":true,"unreferenced":7}`), TTL: 169 * time.Hour})
	if got != (entry{Deleted: true, Unreferenced: 7, ttl: time.Hour}) {
		t.Errorf("the entry is %+v", got)
	}
}

func TestRecordsOfReleasesLoadWhole(t *testing.T) {
	cbortest.Released[entry](t, "entry.json", json.Marshal)
}
