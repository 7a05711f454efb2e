//go:build interop

package phones

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/sim/chain"
	"bellwether/packaging/eventually"
)

// linphoneLines is a softphone.
type linphoneLines struct {
	t       *testing.T
	driver  *linphoneDriver
	printed chan string // the rows of its table of calls, and then ""
	held    map[string]bool
	files   int
}

var linphoneCall = regexp.MustCompile(`(\d+) +\| (.*?) *\| (\w+) *\|`)

func newLinphoneUser(t *testing.T, ns netns.Namespace, a account, microphone string) user {
	p := startLinphoneWith(t, ns, a, "", "")
	l := &linphoneLines{t: t, driver: p.driver.(*linphoneDriver), printed: make(chan string, 64), held: map[string]bool{}}
	l.driver.observer.Store(new(func(text string) {
		switch {
		case linphoneCall.MatchString(text):
			l.printed <- text
		case strings.Contains(text, "Auto answer is"):
			l.printed <- ""
		}
	}))
	l.driver.Send(t, "play", microphone)
	p.await(t, registered, "")
	return user{l, p}
}

// table returns the id, the peer and the state of each call, when all earlier commands are done.
func (l *linphoneLines) table() (rows [][]string) {
	l.driver.Send(l.t, "calls\nautoanswer") // which only shows the setting
	for {
		select {
		case text := <-l.printed:
			if text == "" {
				return rows
			}
			rows = append(rows, linphoneCall.FindStringSubmatch(text)[1:])
		case <-time.After(timeout):
			l.t.Errorf("%v does not list its calls", l.driver.phone)
			return nil
		}
	}
}

func (l *linphoneLines) lines() (all []line) {
	for _, row := range l.table() {
		one := line{id: row[0], peer: userOf(row[1]), state: chain.Talking}
		switch row[2] {
		case "IncomingReceived":
			one.ringing = true
		case "OutgoingInit", "OutgoingProgress":
			one.state = chain.Calling
		case "OutgoingRinging", "OutgoingEarlyMedia":
			one.state = chain.Alerting
		case "Paused", "Pausing":
			one.held, one.referred = true, !l.held[one.id]
		}
		all = append(all, one)
	}
	number := func(l line) int { n, _ := strconv.Atoi(l.id); return n } // it has only digits
	slices.SortFunc(all, func(a, b line) int { return cmp.Compare(number(a), number(b)) })
	return all
}

func (l *linphoneLines) dial(number string) { l.driver.dial(l.t, number) }

func (l *linphoneLines) press(verb string, on line, argument string) error {
	words := map[string][]string{
		"hold": {"pause"}, "hangup": {"terminate", on.id}, "key": {argument}, "join": {"transfer", on.id, "--to-call", argument},
	}[verb]
	if words == nil {
		words = strings.Fields(verb + " " + on.id + " " + argument)
	}
	l.driver.Send(l.t, words...)
	if l.held[on.id] = verb == "hold" || l.held[on.id] && verb != "resume"; verb != "hold" {
		return nil
	}
	return eventually.Poll(chainPace.Patience, func() error {
		if !slices.ContainsFunc(l.table(), func(row []string) bool { return row[0] == on.id && row[2] == "Paused" }) {
			return fmt.Errorf("the hold of %v is not answered", l.driver.phone)
		}
		return nil
	})
}

// record begins a new file. The one before gets its header. linphonec 5.1 crashes at that while it rings.
func (l *linphoneLines) record() string {
	if !slices.ContainsFunc(l.table(), func(row []string) bool { return row[2] == "StreamsRunning" || row[2] == "PausedByRemote" }) {
		return ""
	}
	l.files++
	path := filepath.Join(l.driver.Dir, fmt.Sprint(l.files%4, ".wav"))
	must(l.t, os.RemoveAll(path))
	l.driver.Send(l.t, "record", path)
	return path
}

func (l *linphoneLines) listen() func() []int16 {
	path := l.record()
	return func() (pcm []int16) {
		if path == "" || l.record() == "" {
			return nil
		}
		l.table()
		file, _ := os.ReadFile(path) // else nothing is heard
		if len(file) < 44 {
			return nil
		}
		channels, rate := binary.LittleEndian.Uint16(file[22:]), binary.LittleEndian.Uint32(file[24:])
		for some := range slices.Chunk(appendRecording(nil, path), max(int(channels)*int(rate)/chain.Rate, 1)) {
			sum := 0
			for _, sample := range some {
				sum += int(sample)
			}
			pcm = append(pcm, int16(sum/len(some)))
		}
		return pcm
	}
}
