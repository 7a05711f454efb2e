//go:build soak

package phones

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/codec/g711"
	"bellwether/packaging/eventually"
)

// TestSpeechLostInAFailover measures the gap in the message of a baresip behind a NAT. The node
// that fails has the media server, and is the phone's server.
func TestSpeechLostInAFailover(t *testing.T) {
	const planned, crash = 300 * time.Millisecond, 2 * time.Second
	for _, tt := range []struct{ name, relay, options string }{
		{"relayed", "always", ""},
		{"direct with SRTP", "never", ";mediaenc=srtp-mand"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := newOffice(t)
			s, n2 := mediaSystem{flags: []string{"-c", o.server().ConfigFile()}}, o.cluster.Nodes[1]
			operate := func(args ...string) {
				run(t, exec.Command(e2e.Binary(t), slices.Concat(s.flags, args, []string{"--yes"})...))
			}
			operate("worker", "add", "v2", "--kind", "voicemail", "--node", "n2")
			operate("worker", "add", "v3", "--kind", "voicemail", "--node", "n3")
			_, err := o.server().Admin.Set(t.Context(), "media.relay", tt.relay)
			must(t, err)
			owner, _ := o.subscribe(t, "udp", o.nats[0])
			greeting := writeFile(t, t.TempDir(), "greeting.wav", toneFile(greetingHz, g711.Rate/2))
			eventually.NoError(t, timeout, func() error {
				return s.command(t, new(api.Mailbox), "", "voicemail", "set", owner.user, "--greeting", greeting)
			})
			a, ns := o.subscribe(t, "udp", o.nats[1])
			a.server = n2.Service.String()
			speaker := startSpeaker(t, ns, a, tt.options)
			measure := func(name string, limit time.Duration, event func()) {
				o.awaitStandbys(t)
				lost := s.recordAcross(t, speaker, owner.user, 0, event)
				if t.Logf("%s: %v of speech lost", name, lost); lost > limit {
					t.Errorf("%s: want at most %v", name, limit)
				}
			}
			o.gatherRecordings(t)
			measure("node failover", planned, func() { operate("node", "failover", "n2") })
			measure("node giveback", planned, func() { operate("node", "giveback", "n2") })
			o.gatherRecordings(t)
			measure("SIGTERM", planned, func() { must(t, n2.Stop()) })
			must(t, n2.Start())
			o.awaitStandbys(t)
			operate("node", "giveback", "n2")
			o.gatherRecordings(t)
			measure("power cut", crash, func() { o.powerOff(t, 1) })
		})
	}
}
