//go:build soak || interop

package phones

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// hearsNext waits for a new second of audio that ends with a tone, or with another sound.
func hearsNext(t *testing.T, heard func() []int16, hz float64, isTone bool) {
	t.Helper()
	before := len(heard())
	eventually.NoError(t, timeout, func() error {
		pcm := heard()
		last := pcm[max(0, len(pcm)-g711.Rate/2):]
		if before = min(before, len(pcm)); len(pcm) < before+g711.Rate || slices.Max(last[len(last)/2:]) < 300 || toneAt(last, hz) >= 0 != isTone {
			return fmt.Errorf("%d new samples do not end with a sound that is %v Hz: %t", len(pcm)-before, hz, isTone)
		}
		return nil
	})
}

// newLoudspeaker returns an ALSA device, and what it has played. baresip 1.0 ends its own recording at a hold.
func newLoudspeaker(t *testing.T) (device string, heard func() []int16) {
	path := filepath.Join(t.TempDir(), "pcm")
	must(t, unix.Mkfifo(path, 0o600))
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(t, err)
	pipe := os.NewFile(uintptr(fd), path)
	t.Cleanup(func() { _ = pipe.Close() })
	_, err = unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, 4096)
	must(t, err)
	var mu sync.Mutex
	var pcm []int16
	go func() {
		frame, tick := make([]int16, g711.Rate/50), time.Tick(20*time.Millisecond)
		for ; binary.Read(pipe, binary.LittleEndian, frame) == nil; <-tick {
			mu.Lock()
			pcm = append(pcm, frame...)
			mu.Unlock()
		}
	}()
	return "file:'" + path + "'", func() []int16 {
		mu.Lock()
		defer mu.Unlock()
		return pcm
	}
}

// startWithLoudspeaker returns a baresip that sends a tone, and what it has played.
func startWithLoudspeaker(t *testing.T, ns netns.Namespace, a account, hz float64) (*phone, func() []int16) {
	device, heard := newLoudspeaker(t)
	dir := t.TempDir()
	config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(hz, 120*g711.Rate)))
	config = strings.Replace(config, "aubridge,speaker", "alsa,"+device, 1) + "module alsa.so\naudio_buffer 300-900\n"
	p := startBaresipWith(t, ns, a, config, a.baresipLine()).phone
	p.await(t, registered, "")
	return p, heard
}

// record returns what the phone hears from now on.
func (l *linphoneDriver) record(t *testing.T) (heard func() []int16) {
	path := filepath.Join(t.TempDir(), "heard.wav")
	l.Send(t, "record", path)
	return func() []int16 { return appendRecording(nil, path) }
}
