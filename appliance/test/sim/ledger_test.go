//go:build !race || soak

package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
)

// The kinds of what a cluster acknowledges.
const (
	addedUser    = "the added user"
	removedUser  = "the removal of the user"
	voiceMessage = "the voice message"
	callRecord   = "the record of the call"
)

var userChanges = []string{addedUser, removedUser}

// entry is something that the cluster has acknowledged.
type entry struct {
	kind, id string
	at       time.Time
	// twice says that a whole cluster of several servers has had the time to copy it, and that
	// no copy was destroyed or given up since.
	twice bool
	// excused says that a plan has named its loss, or that a fault may have destroyed its only copy.
	excused bool
	// handedOver are the machines that left while a member had this call record too.
	handedOver []*node
}

// ledger is the rule that nothing acknowledged is gone unless a plan has said so. It reads the
// words of plans and the machines' disks, and knows none of the product's decisions.
type ledger struct {
	mu      sync.Mutex
	entries []*entry
	// disks are the machines whose files count: the members, and those that have left since the last audit.
	disks []*node
}

func (l *ledger) note(kind, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(l.entries, func(e *entry) bool { return e.kind == kind && e.id == id }) {
		l.entries = append(l.entries, &entry{kind: kind, id: id, at: time.Now()})
	}
}

// takeUser strikes the oldest added user off, so that it can be removed. It leaves the newest ones.
func (l *ledger) takeUser() (id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	users := slices.DeleteFunc(slices.Clone(l.entries), func(e *entry) bool { return e.kind != addedUser || e.excused })
	if len(users) < 2 {
		return ""
	}
	l.entries = slices.DeleteFunc(l.entries, func(e *entry) bool { return e == users[0] })
	return users[0].id
}

// setTwice says whether everything has two copies now.
func (l *ledger) setTwice(twice bool) {
	for _, e := range l.entries {
		e.twice = twice
	}
}

func (l *ledger) excuse(which func(*entry) bool, kinds ...string) {
	for _, e := range l.entries {
		e.excused = e.excused || slices.Contains(kinds, e.kind) && which(e)
	}
}

func everything(*entry) bool { return true }

// onlyAt selects what a node may be the only one to have. Call records are looked for on the disks.
func (l *ledger) onlyAt(name string) func(*entry) bool {
	return func(e *entry) bool {
		if e.kind != callRecord {
			return !e.twice
		}
		return !slices.ContainsFunc(l.disks, func(n *node) bool {
			return n.name != name && !slices.Contains(e.handedOver, n) && n.hasRecord(e.id)
		})
	}
}

// left takes a machine that is no member any more. Its disk goes on counting for the call records
// that no member has, so that no later plan excuses their loss.
func (l *ledger) left(n *node, members []*node) {
	for _, e := range l.entries {
		if e.kind == callRecord && slices.ContainsFunc(members, func(m *node) bool { return m.hasRecord(e.id) }) {
			e.handedOver = append(e.handedOver, n)
		}
	}
}

func (n *node) hasRecord(callID string) bool {
	names, err := filepath.Glob(filepath.Join(n.cfg.Node.DataDir, "cdr*", "*.jsonl"))
	n.c.check(err)
	return slices.ContainsFunc(names, func(name string) bool {
		content, _ := os.ReadFile(name) // its node may just have renamed it
		return bytes.Contains(content, []byte(callID))
	})
}

// diskLost excuses what had no other copy than the one that a fault destroys.
func (l *ledger) diskLost(n *node) {
	l.excuse(func(e *entry) bool { return !e.twice && l.onlyAt(n.name)(e) }, addedUser, removedUser, voiceMessage, callRecord)
	l.setTwice(false)
}

var (
	namesRecordsOfANode = regexp.MustCompile(`call records that only (n\d) has`)
	namesAllMessages    = regexp.MustCompile(`^all mailboxes|ALL CHANGES`)
	namesSomeMessages   = regexp.MustCompile(`messages|voicemail|recordings`)
	namesLaterChanges   = regexp.MustCompile(`changes(, .*)? that only|since its last contact|ALL CHANGES`)
	namesUnreplicated   = regexp.MustCompile(`records that were not replicated`)
)

// confirm excuses the losses that a plan names.
func (l *ledger) confirm(p api.Plan) {
	warnings := slices.DeleteFunc(slices.Clone(p.Warnings), func(w string) bool { return !strings.Contains(strings.ToLower(w), " lost") })
	for _, text := range slices.Concat(p.Effects.Data, warnings) {
		if m := namesRecordsOfANode.FindStringSubmatch(text); m != nil {
			l.excuse(l.onlyAt(m[1]), callRecord)
		}
		if namesAllMessages.MatchString(text) {
			l.excuse(everything, voiceMessage)
		}
		if namesSomeMessages.MatchString(text) {
			l.excuse(l.onlyAt(""), voiceMessage)
		}
		if namesLaterChanges.MatchString(text) {
			l.excuse(l.onlyAt(""), addedUser, removedUser)
		}
		if namesLaterChanges.MatchString(text) || namesUnreplicated.MatchString(text) {
			l.excuse(l.onlyAt(""), voiceMessage, callRecord) // a record that is in no file yet
		}
	}
}

// gone returns the entries that a node does not show.
func (l *ledger) gone(ctx context.Context, n *node) (gone []*entry, err error) {
	users, err := n.admin.Subscribers(ctx, api.SubscriberQuery{Limit: 500})
	if err != nil {
		return nil, err
	}
	calls, err := n.admin.CallRecords(ctx, api.CallRecordQuery{Limit: 500})
	if err != nil {
		return nil, err
	}
	for _, e := range l.entries {
		var there bool
		switch e.kind {
		case addedUser, removedUser:
			listed := slices.ContainsFunc(users.Subscribers, func(s api.Subscriber) bool { return s.IMPI == e.id+"@"+domain })
			there = listed == (e.kind == addedUser)
		case voiceMessage:
			_, err := n.admin.VoiceMessage(ctx, mailboxUser, e.id)
			there = err == nil
		case callRecord:
			there = slices.ContainsFunc(calls.Records, func(r api.CallRecord) bool { return r.CallID == e.id })
		}
		if !there {
			gone = append(gone, e)
		}
	}
	return gone, nil
}

// audit says what any node of a whole cluster lacks without an excuse. If that is nothing, the
// excuses end: what is gone is struck off, and what has survived has to stay.
func (l *ledger) audit(ctx context.Context, members []*node) (wrong error) {
	var lost []*entry
	for _, n := range members {
		gone, err := l.gone(ctx, n)
		wrong, lost = errors.Join(wrong, err), append(lost, gone...)
		for _, e := range gone {
			if !e.excused {
				wrong = errors.Join(wrong, fmt.Errorf("%v lacks %s %s of %s", n, e.kind, e.id, e.at.Format(timeFormat)))
			}
		}
	}
	if wrong != nil {
		return wrong
	}
	l.entries = slices.DeleteFunc(l.entries, func(e *entry) bool { return slices.Contains(lost, e) })
	for _, e := range l.entries {
		e.excused = false
	}
	l.disks = slices.Clone(members)
	return nil
}
