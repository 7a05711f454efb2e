//go:build soak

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

func TestPhonesOnOneLANHearMusicOnHold(t *testing.T) {
	const deskHz, softHz = 1300, 820
	o, dir := newOffice(t), t.TempDir()
	a, _ := o.subscribe(t, "udp", o.nats[0])
	device, deskHeard := newLoudspeaker(t)
	config := listenerConfig(dir, writeFile(t, dir, "microphone.wav", toneFile(deskHz, 120*g711.Rate)))
	config = strings.Replace(config, "aubridge,speaker", "alsa,"+device, 1) + "module alsa.so\naudio_buffer 300-900\n"
	desk := startBaresipWith(t, o.public.NewHost(t, 50), a, config, a.baresipLine()).phone
	desk.await(t, registered, "")
	a, _ = o.subscribe(t, "udp", o.nats[0])
	ns := o.public.NewHost(t, 51)
	ns.Run(t, "ip route replace default dev eth0") // by which linphonec finds its address
	soft := startLinphone(t, ns, a, "", "")
	soft.await(t, registered, "")
	console, recording := soft.driver.(*linphoneDriver), filepath.Join(dir, "heard.wav")
	console.Send(t, "play", writeFile(t, dir, "tone.wav", toneFile(softHz, 120*g711.Rate)))
	console.Send(t, "record", recording)
	softHeard := func() (pcm []int16) {
		file, _ := os.ReadFile(recording)
		for i := 44; i+1 < len(file); i += 2 {
			pcm = append(pcm, int16(binary.LittleEndian.Uint16(file[i:])))
		}
		return pcm
	}
	isDirect := func() {
		t.Helper()
		for _, ns := range o.nodeNS {
			eventually.True(t, timeout, "the relay has no port open", func() bool {
				out, err := ns.Command("ss", "-Huan", "sport >= :10000 and sport <= :19999").Output()
				return err == nil && len(out) == 0
			})
		}
	}
	talk := func() {
		t.Helper()
		isDirect()
		hearsNext(t, deskHeard, softHz, true)
		hearsNext(t, softHeard, deskHz, true)
	}
	call(t, desk, soft)
	talk()

	hold(t, soft, desk)
	hearsNext(t, deskHeard, softHz, true) // linphonec plays its file as its own music
	soft.resume(t, desk.user)
	connected(t, soft, desk)
	talk()

	console.Send(t, "play", writeFile(t, dir, "silence.wav", toneFile(0, 120*g711.Rate)))
	hold(t, soft, desk)
	hearsNext(t, deskHeard, softHz, false)
	soft.resume(t, desk.user)
	connected(t, soft, desk)
	console.Send(t, "play", filepath.Join(dir, "tone.wav"))
	talk()

	hold(t, desk, soft)
	hearsNext(t, softHeard, deskHz, false)
	desk.resume(t, soft.user)
	connected(t, desk, soft)
	talk()

	hold(t, desk, soft)
	hangUp(t, soft, desk)
	isDirect()
}
