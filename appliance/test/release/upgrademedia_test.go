//go:build soak

package release

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/watcher"
	"bellwether/controller/api"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const messageHz = 440

func (u *upgrade) addWorker(id, kind string, n *localcluster.Node) {
	check(u.t, u.command(n, fmt.Sprintf("worker add %s --kind %s --node %s --yes", id, kind, n.Name)))
	n.Workers = append(n.Workers, id)
}

// callFromTheWeb begins a web call that has to outlast the upgrade.
func (u *upgrade) callFromTheWeb(nodes []*localcluster.Node) {
	t := u.t
	agent, err := echo.Listen("echo", netip.MustParseAddr("127.0.0.98"))
	check(t, err)
	t.Cleanup(func() { check(t, agent.Close()) })
	for i, n := range nodes {
		u.addWorker(fmt.Sprint("w", i+1), "webcall", n)
	}
	check(t, u.command(nodes[0], "webcall group add sales --agent "+agent.URI()))
	u.waitUntilHome()
	check(t, u.cluster.WaitWebCalls(hangContext(t)))
	k, err := visitor.Visitor{URL: fmt.Sprintf("ws://%v:8090/ws", nodes[0].Address), Local: localhost, Group: "sales", Hz: 1000}.Dial(hangContext(t))
	check(t, err)
	t.Cleanup(k.Drop)
	u.afterEach(func(step string) {
		before := k.Packets()
		eventually.True(t, soak.HangTimeout, "the web call has audio after "+step, func() bool { return k.Packets() > before+25 })
		check(t, k.Echo(hangContext(t)))
	})
}

// mailboxes get a message after each step of an upgrade. Each of their users has a phone that
// subscribes to the lamp, and one that does not.
type mailboxes struct {
	t      *testing.T
	admin  api.VoicemailSource
	caller *phone.Phone
	all    []*mailbox
}

type mailbox struct {
	aor               string
	subscriber, plain *watcher.Phone
	audio             map[string][]byte // by the ID of the message, as first fetched
}

func (b *mailbox) counts() string   { return fmt.Sprintf("Voice-Message: %d/0", len(b.audio)) }
func (b *mailbox) subscribe() error { return b.subscriber.Subscribe("message-summary", b.aor) }

// newMailboxes needs the subscriber "caller".
func newMailboxes(t *testing.T, admin api.VoicemailSource, proxy netip.AddrPort) *mailboxes {
	caller, err := phone.New(phone.Config{
		AOR: "sip:caller@" + clusterDomain, Password: e2e.Password, Domain: clusterDomain, Proxy: proxy, LocalIP: localhost, ToneHz: messageHz, Expires: time.Hour,
	})
	check(t, err)
	t.Cleanup(caller.Close)
	check(t, caller.Register(hangContext(t)))
	return &mailboxes{t: t, admin: admin, caller: caller}
}

func (m *mailboxes) add(user string, proxy netip.AddrPort) {
	t, greeting := m.t, make([]int16, 1600)
	tone.NewGenerator(640, 8000).Fill(greeting)
	eventually.NoError(t, soak.HangTimeout, func() error {
		_, err := m.admin.SetMailbox(t.Context(), user, api.MailboxChange{MaxMessages: 100, Greeting: wav.Encode(greeting)})
		return err
	})
	b := &mailbox{
		aor: "sip:" + user + "@" + clusterDomain, audio: map[string][]byte{},
		subscriber: watcher.Start(t, user, clusterDomain, localhost, proxy), plain: watcher.Start(t, user, clusterDomain, localhost, proxy),
	}
	eventually.NoError(t, soak.HangTimeout, b.subscribe)
	m.all = append(m.all, b)
}

// leaveMessages adds one to each mailbox, and checks all messages and lamps.
func (m *mailboxes) leaveMessages(step string) {
	var calls errgroup.Group
	for _, b := range m.all {
		calls.Go(func() error {
			r, err := m.caller.Call(hangContext(m.t), b.aor, phone.CallOptions{Hold: 3 * time.Second})
			if r.Status != 200 {
				err = errors.Join(err, fmt.Errorf("after %s the call to %s got %d", step, b.aor, r.Status))
			}
			return err
		})
	}
	check(m.t, calls.Wait())
	for _, b := range m.all {
		m.wantMessages(b, step)
		b.subscriber.Shows(b.counts())
		b.plain.Shows(b.counts())
	}
}

func (m *mailboxes) wantMessages(b *mailbox, step string) {
	t := m.t
	var box api.Mailbox
	eventually.NoError(t, soak.HangTimeout, func() (err error) {
		if box, err = m.admin.Mailbox(t.Context(), b.aor); err == nil && len(box.Messages) != len(b.audio)+1 {
			err = fmt.Errorf("after %s the mailbox is %+v, want %d messages", step, box, len(b.audio)+1)
		}
		return err
	})
	for _, message := range box.Messages {
		file, err := m.admin.VoiceMessage(hangContext(t), b.aor, message.ID)
		check(t, err)
		pcm, err := wav.Decode(file, time.Minute)
		check(t, err)
		hasTone := slices.ContainsFunc(slices.Collect(slices.Chunk(pcm, 800)), func(block []int16) bool {
			found, ok := tone.Detect(block, []float64{messageHz})
			return ok && found.SNR > 20
		})
		if first, known := b.audio[message.ID]; !hasTone || known && !bytes.Equal(first, file) {
			t.Fatalf("after %s the message %+v of %s has other audio", step, message, b.aor)
		}
		b.audio[message.ID] = file
	}
}

// awaitFiles waits until all audio is in files, on two nodes.
func awaitFiles(t *testing.T, storage func() (*api.VoicemailStorage, error)) {
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		s, err := storage()
		if err == nil && (s == nil || s.InMemory > 0 || s.Files == 0 || s.Copies < 2 || s.Missing+s.Lost > 0) {
			err = fmt.Errorf("the storage is %+v", s)
		}
		return err
	})
}

// keepMailboxes puts the mailboxes on two nodes, and checks them after each step.
func (u *upgrade) keepMailboxes(nodes []*localcluster.Node) {
	t := u.t
	for i, n := range nodes {
		u.addWorker(fmt.Sprint("v", i+1), "voicemail", n)
	}
	u.waitUntilHome()
	users := []string{"owner1", "owner2", "owner3"}
	addSubscribers(t, nodes[0].Admin, append(users, "caller"))
	m := newMailboxes(t, nodes[0].Admin, nodes[0].P())
	for i, user := range users {
		m.add(user, u.cluster.Nodes[i].P())
	}
	u.afterEach(func(step string) {
		m.admin = u.cluster.Nodes[slices.IndexFunc(u.cluster.Nodes, (*localcluster.Node).Running)].Admin
		m.leaveMessages(step)
	})
}
