//go:build integration || soak

package operations

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// attempt bounds one try of a check.
const attempt = 5 * time.Second

// call runs during once a call is answered, and hangs up.
func (o *office) call(from *phone.Phone, target string, during func(*phone.Talk) error) (r phone.Result, err error) {
	up, ended := make(chan *phone.Talk, 1), make(chan error, 1)
	go func() {
		var err error
		r, err = from.Call(o.t.Context(), "sip:"+target, phone.CallOptions{CancelAfter: attempt, OnTalk: func(k *phone.Talk) { up <- k }})
		ended <- err
	}()
	select {
	case err := <-ended:
		return r, errors.Join(fmt.Errorf("the call to %s got %d %s", target, r.Status, r.Reason), err)
	case k := <-up:
		err = during(k)
		select {
		case <-k.FarEnded():
			err = errors.Join(err, fmt.Errorf("the call to %s was cut", target))
		default:
		}
		k.HangUp()
	}
	if err = errors.Join(err, <-ended); err == nil && from != o.outside && !o.diskFull {
		o.calls = append(o.calls, r.CallID)
	}
	return r, err
}

// listen waits for a further length of audio.
func listen(k *phone.Talk, length time.Duration) error {
	want := k.RTPReceived() + uint64(length/(20*time.Millisecond))
	return eventually.Poll(length+4*attempt, func() error {
		if got := k.RTPReceived(); got < want {
			return fmt.Errorf("%d of %d packets came from %s", got, want, k.Peer)
		}
		return nil
	})
}

func (o *office) hears(from *phone.Phone, target string, hz float64) error {
	r, err := o.call(from, target, func(k *phone.Talk) error { return listen(k, 400*time.Millisecond) })
	if err == nil && (r.ToneHz != hz || r.ToneSNR < 0) {
		err = fmt.Errorf("%s plays %.0f Hz at %.0f dB, want %.0f Hz", target, r.ToneHz, r.ToneSNR, hz)
	}
	return err
}

func (o *office) checkCall() error {
	lamp := func(state string) error {
		return eventually.Poll(attempt, func() error { return o.carol.shows(busyLamp, ">"+state+"<") })
	}
	_, err := o.call(o.alice, "bob@"+domain, func(*phone.Talk) error { return lamp("confirmed") })
	return errors.Join(err, lamp("terminated"))
}

func (o *office) checkTrunk() error {
	_, err := o.call(o.alice, outsideUser+"@"+domain, func(k *phone.Talk) error { return listen(k, 20*time.Millisecond) })
	return err
}

func (o *office) checkAttendant() error {
	return o.hears(o.outside, mainNumber+"@"+providerDomain, promptHz)
}

func (o *office) checkMailbox() error {
	ctx, admin := o.t.Context(), o.desk().Admin
	box, err := admin.Mailbox(ctx, "carol")
	if err != nil || !box.HasPIN || len(box.Messages) != len(o.messages) {
		return errors.Join(fmt.Errorf("the mailbox is %+v, want a PIN and %d messages", box, len(o.messages)), err)
	}
	for id, want := range o.messages {
		if got, err := admin.VoiceMessage(ctx, "carol", id); !bytes.Equal(got, want) {
			return errors.Join(fmt.Errorf("message %s has changed", id), err)
		}
	}
	return errors.Join(o.hears(o.bob, "carol@"+domain, greetingHz), o.carol.shows(messageLamp, fmt.Sprintf(": %d/0", len(o.messages))))
}

// record leaves a message, in the middle of which something happens.
func (o *office) record(happen func(*office)) { o.recordAt(nil, happen) }

// recordAt dials until the media server of a node answers; any, for nil. The other calls end in the greeting.
func (o *office) recordAt(n *localcluster.Node, happen func(*office)) {
	o.await(func() (elsewhere error) {
		_, err := o.call(o.alice, "carol@"+domain, func(k *phone.Talk) error {
			if at := k.FirstRemote().Addr(); n != nil && at != n.Address {
				elsewhere = fmt.Errorf("the media server at %v has answered, want that of %s", at, n.Name)
				return nil
			}
			o.must(listen(k, 1700*time.Millisecond))
			happen(o)
			return listen(k, 700*time.Millisecond)
		})
		o.must(err)
		return elsewhere
	})
	o.await(func() error {
		box, err := o.desk().Admin.Mailbox(o.t.Context(), "carol")
		if err != nil || len(box.Messages) != len(o.messages)+1 {
			return errors.Join(fmt.Errorf("the mailbox is %+v, want one new message", box), err)
		}
		audio, err := o.desk().Admin.VoiceMessage(o.t.Context(), "carol", box.Messages[0].ID)
		if err == nil {
			o.messages[box.Messages[0].ID] = audio
		}
		return err
	})
}

func (o *office) checkCallRecords() error {
	for _, n := range o.running() {
		page, err := n.Admin.CallRecords(o.t.Context(), api.CallRecordQuery{Limit: api.MaxPage})
		if err != nil || page.Silent > 0 {
			return errors.Join(fmt.Errorf("%s misses the records of %d nodes", n.Name, page.Silent), err)
		}
		count := map[string]int{}
		for _, r := range page.Records {
			count[r.CallID]++
		}
		if i := slices.IndexFunc(o.calls, func(id string) bool { return count[id] != 1 }); i >= 0 {
			return fmt.Errorf("%s lists %d records of call %d of %d", n.Name, count[o.calls[i]], i+1, len(o.calls))
		}
	}
	return nil
}

// onTwoDisks checks that two nodes have each item that is found in files.
func (o *office) onTwoDisks(pattern string, items func(content []byte) [][]byte) error {
	nodes := map[string][]string{}
	for _, n := range o.Nodes {
		files, _ := filepath.Glob(filepath.Join(n.DataDir(), pattern))
		for _, name := range files {
			content, _ := os.ReadFile(name)
			for _, item := range items(content) {
				nodes[string(item)] = slices.Compact(append(nodes[string(item)], n.Name))
			}
		}
	}
	for item, have := range nodes {
		if len(have) < 2 {
			return fmt.Errorf("only %v has %.40q in %s", have, item, pattern)
		}
	}
	return nil
}

// callRecordsCopied looks into cdr, missed and cdr-copies.
func (o *office) callRecordsCopied() error {
	return o.onTwoDisks("[cm]*/*.jsonl", func(content []byte) [][]byte { return slices.Collect(bytes.Lines(content)) })
}

func (o *office) audioCopied() error {
	return o.onTwoDisks("voicemail/*.[0-9]*", func(content []byte) [][]byte { return [][]byte{content} })
}
