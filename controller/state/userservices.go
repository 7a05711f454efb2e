package state

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"
	"unicode/utf8"
)

// ServicesVersion is the first Version that has UserServices as records.
const ServicesVersion = 4

// servicesPerCommand keeps a PutServices below MaxCommandSize.
const servicesPerCommand = 200

// UserServices are the services of a public identity, or of an attendant's number. A ring
// stores the same record. The zero value is none.
type UserServices struct {
	RingSeconds int   `cbor:"r,omitempty"` // until a call goes to the mailbox; 0: there is no mailbox
	Attendant   bool  `cbor:"a,omitempty"`
	Owner       Owner `cbor:"o,omitzero"` // of the mailbox
	// Vacated says that the owner has lost the identity, and the mailbox is yet to be set aside.
	Vacated bool `cbor:"v,omitempty"`
}

// Mailbox reports whether the identity has one.
func (u UserServices) Mailbox() bool { return u.RingSeconds > 0 }

// RingTime is the time after which a call counts as not answered.
func (u UserServices) RingTime() time.Duration { return time.Duration(u.RingSeconds) * time.Second }

// Encode returns the record as commands and snapshots have it.
func (u UserServices) Encode() []byte { return must(encMode.Marshal(u)) }

// DecodeUserServices reads what Encode wrote.
func DecodeUserServices(b []byte) (u UserServices, err error) {
	if err := decMode.Unmarshal(b, &u); err != nil {
		return UserServices{}, fmt.Errorf("decode a user's services: %w", err)
	}
	return u, nil
}

// Owner tells the successive subscribers of a public identity apart. The zero value is nobody.
type Owner struct {
	IMPI     string `cbor:"i,omitempty" json:"impi,omitempty"`
	Since    uint64 `cbor:"n,omitempty" json:"since,omitempty"` // as in Subscriber; 0 for an external one
	External bool   `cbor:"e,omitempty" json:"external,omitempty"`
}

// UnknownOwner has a mailbox that schema 3 left without a subscriber. That may be a user of the
// outside HSS who is not registered.
var UnknownOwner = Owner{External: true}

// GroupMailboxVersion is the first Version in which the mailbox of a ring group ends with it.
const GroupMailboxVersion = 6

// GroupOwner has the mailbox of a ring group, until the group is removed or a subscriber gets the number.
var GroupOwner = Owner{IMPI: "ring group", External: true}

// Keeps reports whether the mailbox of o stays with an identity that is now of current. A
// user of the outside HSS may lack the identity for a time, and may be made a local one.
func (o Owner) Keeps(current Owner) bool {
	if !o.External {
		return o == current && o != Owner{}
	}
	return current == Owner{} || current.IMPI == o.IMPI || o == UnknownOwner && current.External
}

// OwnerOf returns the subscriber who has a canonical identity.
func (s *State) OwnerOf(identity string) Owner {
	return ownerOf(s.identities, s.subscribers, s.externals, identity)
}

func (c *change) ownerOf(identity string) Owner {
	return ownerOf(c.identities.tree, c.subscribers.tree, c.externals.tree, identity)
}

func ownerOf(identities tree[string], subscribers tree[kept], externals tree[external], identity string) Owner {
	impi, ok := valueAt(identities, identity)
	if !ok {
		return Owner{}
	}
	if _, external := valueAt(externals, impi); external {
		return Owner{IMPI: impi, External: true}
	}
	k, _ := valueAt(subscribers, impi)
	return Owner{IMPI: impi, Since: k.subscriber(false).Since}
}

// UserServices returns the services of a canonical identity.
func (s *State) UserServices(identity string) UserServices {
	if s.Schema() < ServicesVersion {
		return s.listedServices(identity)
	}
	u, _ := valueAt(s.services, identity)
	return u
}

// AllServices goes through the identities that have services.
func (s *State) AllServices() iter.Seq2[string, UserServices] {
	if s.Schema() < ServicesVersion {
		return allListed(s.settings)
	}
	return entriesOf(s.services)
}

// Vacated returns up to limit identities whose services are Vacated.
func (s *State) Vacated(limit int) (identities []string) {
	for identity := range entriesOf(s.vacated) {
		if identities = append(identities, identity); len(identities) >= limit {
			break
		}
	}
	return identities
}

// PutServices replaces the services of some identities.
type PutServices struct {
	Users []IdentityServices `cbor:"u"`
}

// IdentityServices are the services of one identity.
type IdentityServices struct {
	Identity string       `cbor:"i"`
	Services UserServices `cbor:"s"`
}

// PublishServices returns the commands that give some identities these services, in the form
// of the cluster's schema; none if they have them. The error says that schema 3 has no room.
func (s *State) PublishServices(users map[string]UserServices) (cmds []Command, err error) {
	if s.Schema() < ServicesVersion {
		return s.listServices(users)
	}
	var changed []IdentityServices
	for _, identity := range slices.Sorted(maps.Keys(users)) {
		if s.UserServices(identity) != users[identity] {
			changed = append(changed, IdentityServices{identity, users[identity]})
		}
	}
	for part := range slices.Chunk(changed, servicesPerCommand) {
		cmds = append(cmds, Command{PutServices: &PutServices{Users: part}})
	}
	return cmds, nil
}

func (p *PutServices) validate() error {
	if len(p.Users) > servicesPerCommand {
		return refuse(Limit, "the services of %d users in one command, more than %d", len(p.Users), servicesPerCommand)
	}
	for _, u := range p.Users {
		impi := u.Services.Owner.IMPI
		if len(u.Identity) > maxValue || len(impi) > maxName || !utf8.ValidString(u.Identity) || !utf8.ValidString(impi) {
			return invalid("the services of %.60q have a name that is too long, or not text", u.Identity)
		}
	}
	return nil
}

func (c *change) putServices(p *PutServices) Result {
	adds := func(u IdentityServices) bool { _, has := c.services.get(u.Identity); return !has }
	if c.services.n >= maxStored && slices.ContainsFunc(p.Users, adds) {
		return refused(Limit, "the cluster cannot have services for more than %d identities", maxStored)
	}
	for _, u := range p.Users {
		c.storeServices(u.Identity, u.Services)
		c.touch(u.Identity) // its subscriber may have gone since the command was made
	}
	return Result{N: len(p.Users)}
}

func (c *change) storeServices(identity string, u UserServices) {
	if c.vacated.remove(identity); u.Vacated {
		c.vacated.put(identity, struct{}{})
	}
	if u == (UserServices{}) {
		c.services.remove(identity)
	} else {
		c.services.put(identity, u)
	}
}

// touch notes an identity whose subscriber the current command may change.
func (c *change) touch(identity string) {
	if u, _ := c.services.get(identity); u.Mailbox() {
		c.touched = append(c.touched, identity)
	}
}

// checkOwners ends the services of those who have lost an identity by a command.
func (c *change) checkOwners(cmd *Command) {
	removed := cmd.RemoveSubscriber != nil || cmd.RemoveExternal != nil && cmd.RemoveExternal.Permanent
	for _, identity := range c.touched {
		u, _ := c.services.get(identity)
		switch current := c.ownerOf(identity); {
		case removed || !u.Owner.Keeps(current):
			u = UserServices{Attendant: u.Attendant, Vacated: true}
		case current != Owner{}:
			u.Owner = current
		}
		c.storeServices(identity, u)
	}
	c.touched = nil
}

// vacateGroup ends the mailbox of a number whose ring group has begun or ended. At a beginning
// there is one only if an earlier schema has left it, or if it was made during the removal.
func (c *change) vacateGroup(number string) {
	domain, _ := c.settings.get(DomainSetting)
	identity := sipScheme + number + "@" + domain
	u, _ := c.services.get(identity)
	if c.s.Schema() >= GroupMailboxVersion && (u.Owner == GroupOwner || u.Owner == UnknownOwner) {
		c.storeServices(identity, UserServices{Attendant: u.Attendant, Vacated: true})
	}
}

// serviceRecords goes through the services as a snapshot has them.
func (s *State) serviceRecords(yield func(*PutServices) bool) {
	var users []IdentityServices
	for identity, u := range entriesOf(s.services) {
		if users = append(users, IdentityServices{identity, u}); len(users) == servicesPerCommand {
			if !yield(&PutServices{users}) {
				return
			}
			users = nil
		}
	}
	if len(users) > 0 {
		yield(&PutServices{users})
	}
}

func (b *builder) services(p *PutServices) error {
	if b.c.s.Schema() < ServicesVersion {
		return invalid("snapshot version %d has no services of users", b.c.s.Schema())
	}
	for _, u := range p.Users {
		b.c.storeServices(u.Identity, u.Services)
	}
	return p.validate()
}
