package state

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Before ServicesVersion, identities are hashed to 256 settings. Each has a line
// "IDENTITY RING-SECONDS [a]" for an identity with services.

const serviceListPrefix = "voicemail.users."

var serviceLists = func() (names [256]string) {
	for i := range names {
		names[i] = fmt.Sprintf("%s%02x", serviceListPrefix, i)
	}
	return names
}()

// serviceList returns the setting of an identity, by FNV-1a.
func serviceList(identity string) string {
	h := uint32(2166136261)
	for i := range len(identity) {
		h = (h ^ uint32(identity[i])) * 16777619
	}
	return serviceLists[uint8(h^h>>16)]
}

func parseListed(line string) (identity string, u UserServices) {
	identity, rest, _ := strings.Cut(line, " ")
	rest, u.Attendant = strings.CutSuffix(strings.TrimSpace(rest), " a")
	u.RingSeconds, _ = strconv.Atoi(rest)
	return identity, u
}

func (s *State) listedServices(identity string) UserServices {
	lines, _ := s.Setting(serviceList(identity))
	for line := range strings.Lines(lines) {
		if rest, ok := strings.CutPrefix(line, identity); ok && strings.HasPrefix(rest, " ") {
			_, u := parseListed(line)
			return u
		}
	}
	return UserServices{}
}

func allListed(settings tree[string]) iter.Seq2[string, UserServices] {
	return func(yield func(string, UserServices) bool) {
		for _, lines := range entriesUnder(settings, serviceListPrefix) {
			for line := range strings.Lines(lines) {
				if !yield(parseListed(line)) {
					return
				}
			}
		}
	}
}

// listServices is PublishServices for the settings.
func (s *State) listServices(users map[string]UserServices) (cmds []Command, err error) {
	lists := map[string]map[string]UserServices{}
	for identity, u := range users {
		name := serviceList(identity)
		if lists[name] == nil {
			lists[name] = map[string]UserServices{}
			lines, _ := s.Setting(name)
			for line := range strings.Lines(lines) {
				other, listed := parseListed(line)
				lists[name][other] = listed
			}
		}
		lists[name][identity] = u
	}
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		lines := formatList(lists[name])
		if len(lines) > maxValue {
			return nil, refuse(Limit, "the cluster has reached its limit of mailboxes and attendants until every node is upgraded")
		}
		if published, _ := s.Setting(name); published != lines {
			cmds = append(cmds, Command{Set: &Set{Name: name, Value: lines}})
		}
	}
	return cmds, nil
}

func formatList(users map[string]UserServices) string {
	var lines strings.Builder
	for _, identity := range slices.Sorted(maps.Keys(users)) {
		switch u := users[identity]; {
		case u.Attendant:
			fmt.Fprintf(&lines, "%s %d a\n", identity, u.RingSeconds)
		case u.Mailbox():
			fmt.Fprintf(&lines, "%s %d\n", identity, u.RingSeconds)
		}
	}
	return lines.String()
}

// raiseSchema turns the settings into records when the cluster reaches ServicesVersion.
func (c *change) raiseSchema(to int) {
	if c.s.Schema() < ServicesVersion && to >= ServicesVersion {
		for identity, u := range allListed(c.settings.tree) {
			if u.Mailbox() {
				u.Owner = cmp.Or(c.ownerOf(identity), UnknownOwner)
			}
			c.storeServices(identity, u)
		}
		for _, name := range serviceLists {
			c.settings.remove(name)
		}
	}
	c.s.raiseSchema(to)
}

// obsolete reports whether records have replaced a setting.
func (c *change) obsolete(setting string) bool {
	return c.s.Schema() >= ServicesVersion && strings.HasPrefix(setting, serviceListPrefix)
}
