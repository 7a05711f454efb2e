package state

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Voicemail is the kind of the media server, which has the mailboxes and the attendants.
const Voicemail Kind = "voicemail"

// VoicemailGroup returns the group that has all mailboxes and attendants: the oldest
// of its kind, so that a new worker does not change it.
func (s *State) VoicemailGroup() (oldest Group, ok bool) {
	for g := range s.Groups() {
		if g.Kind == Voicemail && (!ok || g.ID < oldest.ID) {
			oldest, ok = g, true
		}
	}
	return oldest, ok
}

// HasMailboxes reports whether a group has any mailbox or attendant.
func (s *State) HasMailboxes(g GroupID) bool {
	holder, _ := s.VoicemailGroup()
	return holder.ID == g && slices.ContainsFunc(mediaSettings[:], func(name string) bool {
		_, listed := s.Setting(name)
		return listed
	})
}

// MediaServices is what the media server has for an identity. The media server
// publishes them in settings, so that an S-CSCF needs no query.
type MediaServices struct {
	RingSeconds int // until a call goes to the mailbox; 0: there is no mailbox
	Attendant   bool
}

// MediaShards is the number of settings that the identities are hashed to. Each has
// a line "IDENTITY RING-SECONDS [a]" for an identity.
const MediaShards = 256

var mediaSettings = func() (names [MediaShards]string) {
	for i := range names {
		names[i] = fmt.Sprintf("voicemail.users.%02x", i)
	}
	return names
}()

// MediaShard returns the shard of a canonical identity, by FNV-1a. The result is stored.
func MediaShard(identity string) int {
	h := uint32(2166136261)
	for i := range len(identity) {
		h = (h ^ uint32(identity[i])) * 16777619
	}
	return int((h ^ h>>16) % MediaShards)
}

// MediaServices returns what is published for a canonical identity.
func (s *State) MediaServices(identity string) MediaServices {
	lines, _ := s.Setting(mediaSettings[MediaShard(identity)])
	for line := range strings.Lines(lines) {
		if rest, ok := strings.CutPrefix(line, identity); ok && strings.HasPrefix(rest, " ") {
			rest, attendant := strings.CutSuffix(strings.TrimSpace(rest), " a")
			seconds, _ := strconv.Atoi(rest)
			return MediaServices{RingSeconds: seconds, Attendant: attendant}
		}
	}
	return MediaServices{}
}

// PublishMediaServices returns the command that makes a shard list exactly these
// identities, and false if the shard does already. The error says that they are too many.
func (s *State) PublishMediaServices(shard int, all map[string]MediaServices) (cmd Command, needed bool, err error) {
	var lines strings.Builder
	for _, identity := range slices.Sorted(maps.Keys(all)) {
		switch services := all[identity]; {
		case services.Attendant:
			fmt.Fprintf(&lines, "%s %d a\n", identity, services.RingSeconds)
		case services.RingSeconds > 0:
			fmt.Fprintf(&lines, "%s %d\n", identity, services.RingSeconds)
		}
	}
	if lines.Len() > maxValue {
		return Command{}, false, refuse(Limit, "the cluster has reached its limit of mailboxes and attendants")
	}
	published, _ := s.Setting(mediaSettings[shard])
	return Command{Set: &Set{Name: mediaSettings[shard], Value: lines.String()}}, published != lines.String(), nil
}
