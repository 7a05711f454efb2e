package notifier

import (
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const (
	publicationPrefix = "publication/"
	maxPublications   = 10 // of a subscriber; one more replaces the oldest
)

// publication is the event state of one phone. A subscriber's are kept newest first.
type publication struct {
	ETag     string            `cbor:"1,keyasint"`
	Expires  time.Time         `cbor:"2,keyasint"`
	Presence document.Presence `cbor:"3,keyasint"`
}

// Publish answers a subscriber's PUBLISH of the own presence (RFC 3903 §6).
func (n *Notifier) Publish(r *transaction.Request, impi string) {
	lifetime, ok := n.grant(r)
	if !ok {
		return
	}
	m, now := r.Message, time.Now()
	match := strings.Join(slices.Collect(m.Named("SIP-If-Match")), ",")
	// A successor derives the same entity-tag from a retransmission.
	p := publication{ETag: digest(m.CallID(), m.FromTag(), header(m, sipmsg.CSeq), match), Expires: now.Add(lifetime)}
	hasBody := len(m.Body()) > 0
	if hasBody || match == "" {
		if p.Presence, ok = readPresence(r); !ok {
			return
		}
	}
	durable := replyWhenStored(r, func(resp *sipmsg.Message) {
		resp.AddNamed("SIP-ETag", p.ETag)
		resp.Set(sipmsg.Expires, seconds(lifetime))
	}, func() { n.Changed(impi) })

	n.mu.Lock()
	all, matched := applyPublication(n.published(impi, now), p, match, hasBody)
	stored := matched && n.publications.put(impi, all, slices.MaxFunc(all, byExpiry).Expires, durable)
	n.mu.Unlock()
	switch {
	case !matched:
		r.Reply(412, "Conditional Request Failed", nil)
	case !stored:
		refuse(r, 500, "Retry-After", "30")
	}
}

// readPresence returns the body of a PUBLISH, or refuses the request.
func readPresence(r *transaction.Request) (document.Presence, bool) {
	m := r.Message
	p, err := document.ParsePIDF(m.Body())
	switch coding := bareValue(header(m, sipmsg.ContentEncoding)); {
	case len(m.Body()) > 0 && bareValue(header(m, sipmsg.ContentType)) != document.PIDFType:
		refuse(r, 415, "Accept", document.PIDFType)
	case coding != "" && coding != "identity":
		refuse(r, 415, "Accept-Encoding", "identity")
	case errors.Is(err, document.ErrTooLarge):
		r.Reply(413, "", nil)
	case err != nil:
		r.Reply(400, "Malformed PIDF", nil)
	default:
		return p, true
	}
	return p, false
}

// applyPublication adds p to all, in place of the publication with the entity-tag match, if
// that is not "". A removal leaves a publication that has expired.
func applyPublication(all []publication, p publication, match string, hasBody bool) (next []publication, matched bool) {
	i := slices.IndexFunc(all, func(old publication) bool { return old.ETag == match || old.ETag == p.ETag })
	switch {
	case i < 0 && match != "":
		return nil, false
	case i >= 0 && !hasBody:
		all[i].ETag, all[i].Expires = p.ETag, p.Expires
		return all, true
	case i >= 0:
		all = slices.Delete(all, i, i+1)
	}
	return append([]publication{p}, all[:min(len(all), maxPublications-1)]...), true
}

// published returns a copy of a subscriber's unexpired publications.
func (n *Notifier) published(impi string, now time.Time) []publication {
	return slices.DeleteFunc(slices.Clone(n.publications.get(impi)), func(p publication) bool { return !now.Before(p.Expires) })
}

// loadPublications converts their expiries to this node's clock.
func (n *Notifier) loadPublications(r ha.Record) error {
	if err := n.publications.load(r); err != nil {
		return err
	}
	if all := n.publications.get(strings.TrimPrefix(r.Key, publicationPrefix)); len(all) > 0 {
		step := role.StepSince(r, slices.MaxFunc(all, byExpiry).Expires)
		for i := range all {
			all[i].Expires = step.Shift(all[i].Expires)
		}
	}
	return nil
}

func byExpiry(a, b publication) int { return a.Expires.Compare(b.Expires) }
