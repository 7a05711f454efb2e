package scscf

import (
	"errors"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// alone is a role.Host without a cluster behind it.
type alone struct{ role.Host }

func (alone) State() *state.State                                 { return state.New() }
func (alone) Propose(state.Command, func(state.Result, error))    {}
func (alone) After(time.Duration, func()) (stop func())           { return func() {} }
func (alone) Contacts(state.GroupID, string, func([]byte, error)) {}
func (alone) Route(state.Kind, *sipmsg.Message) (p transaction.Peer, err error) {
	return p, errors.ErrUnsupported
}

// A record of dialogs comes from a disk or from another node. Whatever it
// holds, nothing panics, what it holds ends, and nothing of it is left in the
// store then.
func FuzzDialogRecord(f *testing.F) {
	sealer, err := token.NewSealer("c", []byte("0123456789abcdef0123456789abcdef"))
	if err != nil {
		f.Fatal(err)
	}
	begin := func(store ha.Store) *CSCF {
		return New(Config{Group: 1, Sealer: sealer, Domain: "ims.test", Charge: func(cdr.Record, func() bool, func()) {}}, alone{}, store)
	}
	parse := func(s string) *sipmsg.Message {
		m, err := sipmsg.Parse([]byte(s))
		if err != nil {
			f.Fatal(err)
		}
		return m
	}
	const rest = "Via: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK1\r\nFrom: <sip:x@ims.test>;tag=x\r\nCall-ID: c\r\nMax-Forwards: 70\r\n"
	invite := parse("INVITE sip:y@ims.test SIP/2.0\r\n" + rest + "To: <sip:y@ims.test>\r\nCSeq: 1 INVITE\r\n\r\n")
	info := parse("INFO sip:y@ims.test SIP/2.0\r\n" + rest + "To: <sip:y@ims.test>;tag=b\r\nCSeq: 2 INFO\r\n\r\n")
	bye := parse("BYE sip:y@ims.test SIP/2.0\r\n" + rest + "To: <sip:y@ims.test>;tag=b\r\nCSeq: 3 BYE\r\n\r\n")
	now := time.Unix(1e9, 0)
	k := hashOf("c", "x")

	{
		store := ha.Memory()
		defer store.Close()
		c := begin(store)
		note := func() {
			store.Range(1, func(r ha.Record) bool { f.Add(r.Value); return true })
		}
		if _, err := c.dialogs.shard("c").begin(invite, firstLeg, Originating, "x@ims.test", refresh{UAC: true, Interval: time.Hour}, now); err != nil {
			f.Fatal(err)
		}
		note()
		for _, status := range []int{180, 200} {
			c.dialogs.shard("c").heard(k, Originating, invite.Response(status, "", "b"), now, nil)
			c.dialogs.shard("c").refreshed(k, time.Hour, now, nil)
			note()
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		store := ha.Memory()
		defer store.Close()
		c := begin(store)
		r := ha.Record{Key: dialogKey(k), Value: raw}
		store.Put(1, r.Key, raw, now.Add(time.Hour), nil)
		if err := c.dialogs.load(r, now); err != nil || c.dialogs.shard("c").sets[k] == nil {
			return
		}
		c.dialogs.shard("c").heard(k, "", invite.Response(200, "", "b"), now, nil)
		c.dialogs.shard("c").stray(invite.Response(200, "", "b"), firstLeg, now)
		_, _ = c.dialogs.shard("c").inside(info, firstLeg, "", now)
		_, _ = c.dialogs.shard("c").inside(bye, firstLeg, "", now)
		c.dialogs.shard("c").dropped(k, Originating, 480, now)
		c.dialogs.inCalls()
		c.dialogs.sweep(now.Add(100 * 365 * 24 * time.Hour))
		if n := len(c.dialogs.shard("c").sets); n > 1 {
			t.Fatalf("%d sets of one record", n)
		}
	})
}
