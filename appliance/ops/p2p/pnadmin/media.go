package pnadmin

import (
	"cmp"
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// MediaHost is a PN, or a client of one.
type MediaHost interface {
	kv.Store
	api.RingSource
}

// Media is that of admin.Source.
func (s *Source) Media(ctx context.Context, q api.MediaQuery) (any, error) {
	r := newRingMedia(s.pn.RingSource(), s.cfg.Domain)
	r.DialPlan = s.pn.Directory.State
	return q.Ask(ctx, r)
}

// ringMedia is the media server of a ring. Like a cluster, it gives mailboxes only to subscribers
// and ring groups.
type ringMedia struct {
	mediaserver.Admin
	pn MediaHost
}

// NewMedia returns the mailboxes and attendants of a ring.
func NewMedia(host MediaHost, domain string) api.MediaCatalog { return newRingMedia(host, domain) }

func newRingMedia(host MediaHost, domain string) ringMedia {
	r := ringMedia{pn: host}
	r.Admin = mediaserver.Admin{Store: host, Domain: domain, Storage: r.storage, Vacant: func(ctx context.Context, aor string) bool {
		u, err := host.LookupUser(ctx, aor)
		if err != nil || u.Subscriber {
			return false
		}
		isGroup, err := directory.IsGroup(ctx, host, aor)
		return err == nil && !isGroup
	}}
	r.Exists, r.NameOf = r.exists, directory.NameIn
	r.Holder = func(ctx context.Context, aor string) state.Holder {
		u, err := host.LookupUser(ctx, aor) // a target that cannot be looked up is marked by the next audit
		if err == nil && !u.Subscriber && directory.Answers(ctx, host, aor) {
			return state.Impersonal
		}
		return state.Holder(u.Holder)
	}
	return r
}

// exists asks the owners, since a ring has no directory before it has a dial plan.
func (r ringMedia) exists(ctx context.Context, aor string) bool {
	u, _ := r.pn.LookupUser(ctx, aor) // a target that cannot be looked up stays unmarked
	return u.Subscriber || directory.Answers(ctx, r.pn, aor)
}

// storage adds up the super nodes that are up, and so counts each copy. It is nil if none reports any.
func (r ringMedia) storage(ctx context.Context) (sum *api.VoicemailStorage) {
	ring, _ := r.pn.Ring(ctx) // the list has the error
	for _, m := range ring.PNs {
		s := m.Storage
		if s == nil || m.Tier != api.SuperNode {
			continue
		}
		sum = cmp.Or(sum, new(api.VoicemailStorage))
		sum.Bytes, sum.Limit, sum.InMemory, sum.Files = sum.Bytes+s.Bytes, sum.Limit+s.Limit, sum.InMemory+s.InMemory, sum.Files+s.Files
		sum.Uncopied, sum.Missing, sum.Lost = sum.Uncopied+s.Uncopied, sum.Missing+s.Missing, sum.Lost+s.Lost
		sum.Unmailed, sum.EmailError = sum.Unmailed+s.Unmailed, cmp.Or(sum.EmailError, s.EmailError)
		sum.FullMailboxes = mergeNamed(sum.FullMailboxes, s.FullMailboxes, api.MaxFullMailboxes)
		sum.FillingMailboxes = mergeNamed(sum.FillingMailboxes, s.FillingMailboxes, api.MaxNamedMailboxes+1)
		sum.UnheardMailboxes = mergeNamed(sum.UnheardMailboxes, s.UnheardMailboxes, api.MaxNamedMailboxes+1)
		sum.ExpiringMailboxes = mergeNamed(sum.ExpiringMailboxes, s.ExpiringMailboxes, api.MaxNamedMailboxes+1)
		if s.Copies > 0 {
			sum.Copies = min(cmp.Or(sum.Copies, s.Copies), s.Copies)
		}
	}
	return sum
}

// mergeNamed joins two lists of api.VoicemailStorage.
func mergeNamed(a, b []string, limit int) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	all = slices.Compact(all)
	return all[:min(len(all), limit)]
}

func (r ringMedia) SetMailbox(ctx context.Context, user string, change api.MailboxChange) (api.Mailbox, error) {
	u, err := r.pn.LookupUser(ctx, user)
	if err != nil {
		return api.Mailbox{}, err
	}
	allowed := u.Subscriber
	if !allowed {
		if allowed, err = directory.IsGroup(ctx, r.pn, u.AOR); err != nil {
			return api.Mailbox{}, err
		}
	}
	if !allowed {
		return api.Mailbox{}, api.Errorf(api.NotFound, "%s is not a subscriber", u.AOR).Advise("add it with bellwether user add")
	}
	return r.Admin.SetMailbox(ctx, u.AOR, change)
}
