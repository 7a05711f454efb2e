//go:build soak

package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/machine"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
)

const (
	nineHours   message = 9 * 120
	ninetyHours         = 10 * nineHours
	restFor             = 25 * time.Second
)

// resident returns the MB that processes occupy, without the pages of the program's file.
func resident(b *testing.B, pids ...int) (mb float64) {
	for _, pid := range pids {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		must(b, err)
		var kB float64
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		_, err = fmt.Sscan(rest, &kB)
		must(b, err)
		mb += kB / 1024
	}
	return mb
}

// meter returns a function that reports how much more memory than at first the largest holder has.
func meter(b *testing.B, largest func() float64) (report func(name string)) {
	time.Sleep(restFor / 4)
	empty := largest()
	b.ReportMetric(empty, "MB-empty")
	return func(name string) {
		time.Sleep(restFor)
		extra := largest() - empty
		e2e.Progress("%s: %.1f MB more than %.1f", name, extra, empty)
		b.ReportMetric(extra, "MB-more-"+name)
	}
}

// BenchmarkAudioMemory measures the memory of a node and of a PN with messages of 30 s. It needs 3 GB of disk.
func BenchmarkAudioMemory(b *testing.B) {
	cluster := func(b *testing.B) (office, func(string)) {
		o := startOffice(b, e2e.Binary(b), ninetyHours)
		return o, meter(b, func() float64 {
			return max(resident(b, o.Nodes[0].Processes("")...), resident(b, o.Nodes[1].Processes("")...))
		})
	}
	ring := func(b *testing.B) (*localring.PN, func(string)) {
		pn := startRing(b, e2e.Binary(b), 1)[0]
		return pn, meter(b, func() float64 { return resident(b, pn.ServingPID()) })
	}
	b.Run("cluster-migrated", func(b *testing.B) {
		o, report := cluster(b)
		o.storeChunks(nineHours)
		began := time.Now()
		o.awaitFiles(nineHours)
		b.ReportMetric(time.Since(began).Seconds(), "s-migration")
		report("9h")
	})
	b.Run("cluster-90h", func(b *testing.B) {
		o, report := cluster(b)
		first := filepath.Join(o.Nodes[0].DataDir(), filestore.Folder)
		o.whileStopped(func(dataDir string, records kv.Records) {
			folder := filepath.Join(dataDir, filestore.Folder)
			must(b, os.MkdirAll(folder, 0o700))
			dir := filestore.OpenDir(machine.Machine{}, folder)
			storeAll(b, 0, ninetyHours, records, func(ctx context.Context, id string, audio []byte, ttl time.Duration) error {
				name := fmt.Sprint(id, ".", len(audio))
				if err := records.Put(ctx, kv.BlobPrefix+name, kv.Record{Name: "file", Value: []byte("{}"), TTL: 2 * ttl}); err != nil {
					return err
				} else if folder == first {
					return dir.Write(id, audio)
				}
				return os.Link(filepath.Join(first, name), filepath.Join(folder, name))
			})
		})
		o.awaitFiles(ninetyHours)
		report("90h")
		o.plays(3)
	})
	b.Run("PN-90h", func(b *testing.B) {
		pn, report := ring(b)
		storeAll(b, 0, ninetyHours, pn, pn.WriteBlob)
		report("90h")
	})
	b.Run("PN-migrated", func(b *testing.B) {
		pn, report := ring(b)
		storeAll(b, 0, nineHours, pn, kvtest.Chunks{Records: pn}.WriteBlob)
		must(b, pn.Stop())
		must(b, pn.Run())
		awaitRingFiles(b, pn, int(nineHours))
		report("9h")
	})
}
