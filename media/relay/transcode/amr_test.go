//go:build integration || soak

package transcode

import (
	"os"
	"testing"
	"time"

	"bellwether/media/codec/amr"
	"bellwether/media/codec/amr/amrtest"
)

func TestFailuresOfTheAMRProgramAreCountedAndSpareOtherCalls(t *testing.T) {
	t.Setenv(amr.PathVariable, "/bin/false")
	results := make(chan Frame, 2)
	c := New(func(f Frame) { results <- f }, quiet)
	defer c.Close()
	c.Convert(Frame{Stream: 1, From: pcmu, To: amrWideband, Payload: make([]byte, 160)})
	c.Convert(Frame{Stream: 2, From: pcmu, To: g722, Payload: make([]byte, 160)})
	// On a busy machine, a program that is slow to end counts as hung.
	if got, failed := <-results, c.AMRFailures(); got.Stream != 2 || failed.Crash+failed.Hang != 1 {
		t.Errorf("got stream %d and %+v", got.Stream, failed)
	}
}

// BenchmarkAMRCalls is BenchmarkCalls in the highest modes. The codecs' child is a goroutine
// here, so that the program is a child of this process, and its time counts.
func BenchmarkAMRCalls(b *testing.B) {
	amrtest.Install(b)
	defer func() { start = startProcess }()
	start = func() (*child, error) {
		c, err := startGoroutine()
		wait, endProgram := c.wait, amr.Use(os.Getenv(amr.PathVariable), time.Minute)
		c.wait = func() { wait(); endProgram() }
		return c, err
	}
	benchmarkCalls(b, amrNarrowband, amrWideband)
}
