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

	"bellwether/appliance/test/e2e"
	"bellwether/controller/machine"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
)

const (
	nineHours   message = 9 * 120
	ninetyHours         = 10 * nineHours
	restFor             = 20 * time.Second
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
	time.Sleep(restFor)
	empty := largest()
	b.ReportMetric(empty, "MB-empty")
	return func(name string) {
		time.Sleep(restFor)
		extra := largest() - empty
		e2e.Progress("%s: %.1f MB more than %.1f", name, extra, empty)
		b.ReportMetric(extra, "MB-more-"+name)
	}
}

// BenchmarkAudioMemory measures the memory of a node and of a PN with messages of 30 s. It needs 6 GB of disk.
func BenchmarkAudioMemory(b *testing.B) {
	b.Run("cluster", func(b *testing.B) {
		o := startOffice(b, e2e.Binary(b), ninetyHours)
		report := meter(b, func() float64 {
			return max(resident(b, o.Nodes[0].Processes("")...), resident(b, o.Nodes[1].Processes("")...))
		})
		o.storeChunks(nineHours)
		began := time.Now()
		o.awaitFiles(nineHours)
		b.ReportMetric(time.Since(began).Seconds(), "s-migration")
		report("9h-migrated")
		o.whileStopped(func(dataDir string, records kv.Records) {
			dir := filestore.OpenDir(machine.Machine{}, filepath.Join(dataDir, filestore.Folder))
			for m := nineHours; m < ninetyHours; m++ {
				m.store(b, records, func(_ context.Context, id string, audio []byte, _ time.Duration) error {
					if dataDir != o.Nodes[0].DataDir() { // the cluster copies it
						return nil
					}
					return dir.Write(id, audio)
				})
			}
		})
		began = time.Now()
		for len(audioFiles(o.Nodes[1].DataDir())) < int(ninetyHours) && time.Since(began) < copyWithin {
			time.Sleep(time.Second)
		}
		o.awaitFiles(ninetyHours)
		b.ReportMetric(time.Since(began).Seconds(), "s-copy-81h")
		report("90h")
	})
	b.Run("PN", func(b *testing.B) {
		pn := startRing(b, e2e.Binary(b), 1)[0]
		report := meter(b, func() float64 { return resident(b, pn.PID()) })
		for m := range nineHours {
			m.store(b, pn, kv.Chunks{Records: pn}.WriteBlob)
		}
		must(b, pn.Stop())
		must(b, pn.Run())
		awaitRingFiles(b, pn, int(nineHours))
		report("9h-migrated")
		for m := nineHours; m < ninetyHours; m++ {
			m.store(b, pn, pn.WriteBlob)
		}
		report("90h")
	})
}
