package backup

import (
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// Running is a cluster or a ring that is in use while it gets the voicemail of a backup.
type Running struct {
	Store     Store
	Mailboxes api.VoicemailSource
	// Theirs says of an identity whether its holder is the one in the backup. If that is not known, a
	// mailbox that has been set aside stays so.
	Theirs map[string]bool
	// Only, unless nil, are the identities whose mailboxes are loaded, and nothing else.
	Only []string
}

// LoadVoicemail adds the mailboxes, attendants and messages that a system lacks. The mailbox of a
// former holder is set aside, and a holder who has returned gets it back. It may be repeated.
func (b Backup) LoadVoicemail(ctx context.Context, to Running, progress Progress) error {
	if b.Manifest.Format < Format {
		return nil
	}
	l := loader{contents: b.contents, to: to.Store, skipped: func(string) {}} // Verify has read every recording
	l.progress = progress.begin(ctx, "restored", b.Manifest.Contents.AudioBytes)
	marks, asides := b.marker(to.Store), map[string]string{}
	l.route = func(s savedKey) ([]savedKey, error) {
		records := l.usable(s, time.Now())
		aside, _ := voicemail.Aside(s.Key, records)
		if to.Theirs[s.Key] && aside != "" && to.wants(s.Key) {
			asides[s.Key] = aside
		}
		return to.place(ctx, s, records)
	}
	l.stored = marks.AddMarks
	if err := l.run(ctx); err != nil {
		return err
	}
	for user, aside := range asides {
		if err := to.giveBack(ctx, user, aside); err != nil {
			return err
		}
	}
	return nil
}

func (to Running) wants(key string) bool { return to.Only == nil || slices.Contains(to.Only, key) }

// place returns what is to be loaded of a key with some usable records, and where.
func (to Running) place(ctx context.Context, s savedKey, records []kv.Record) ([]savedKey, error) {
	if !to.wants(s.Key) {
		return nil, nil
	}
	ofMailbox := func(r savedRecord) bool { return strings.HasPrefix(r.Name, voicemail.Prefix) }
	if to.Only != nil {
		s.Records = slices.DeleteFunc(s.Records, func(r savedRecord) bool { return !ofMailbox(r) })
	}
	aside, kept := voicemail.Aside(s.Key, records)
	theirs, known := to.Theirs[s.Key]
	if aside == "" || theirs {
		return []savedKey{s}, nil
	}
	if !known {
		if there, err := to.Store.Get(ctx, aside); err != nil || len(there) == 0 {
			return []savedKey{s}, err
		}
	}
	s.Records = slices.DeleteFunc(s.Records, ofMailbox)
	return []savedKey{s, saveKey(aside, kept, time.Now())}, nil
}

// giveBack adds the later messages of a mailbox that was set aside after the backup.
func (to Running) giveBack(ctx context.Context, user, aside string) error {
	records, err := to.Store.Get(ctx, aside)
	change := api.MailboxChange{}
	if voicemail.Read(nil, aside, records).Exists() {
		change.Restore = aside
	}
	if err == nil && (change.Restore != "" || to.Only != nil) { // any change has a cluster's worker publish the mailbox
		_, err = to.Mailboxes.SetMailbox(ctx, user, change)
	}
	return err
}

// marker binds members and targets to the holders of the backup. One of version 0.2.0 has no such marks.
func (b Backup) marker(to Store) mediaserver.Admin {
	a := mediaserver.Admin{Store: recordsOnly{Records: to}}
	if b.Ring == nil {
		a.Domain, _ = b.State.Setting(state.DomainSetting)
		a.Holder = func(_ context.Context, aor string) state.Holder { return mediaserver.HolderIn(b.State, a.Domain, aor) }
		return a
	}
	holders := map[string]state.Holder{}
	for _, u := range b.Ring.Users {
		holders[u.AOR] = u.Holder()
	}
	a.Domain, a.Holder = b.Ring.Domain, func(_ context.Context, aor string) state.Holder { return holders[aor] }
	return a
}

// recordsOnly is a kv.Store for what touches no audio.
type recordsOnly struct {
	kv.Records
	kv.Audio
}
