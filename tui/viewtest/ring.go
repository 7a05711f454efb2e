package viewtest

import (
	"context"
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// Ring is an api.RingSource whose PNs have 64 virtual nodes each, and 1000 users together.
// It is not safe for concurrent use.
type Ring struct {
	PNs     []api.PN // without their shares, users and SIP addresses
	Cuts    []api.RingCut
	Err     error    // of every call
	Changes []string // that were asked for
}

// PN is the address of the nth PN of a Ring, from 1.
func PN(n int) string { return fmt.Sprintf("192.0.2.%d:7500", n) }

// NewRing returns a ring whose ordinary nodes are attached to the second super node.
func NewRing(supers, ordinary int) *Ring {
	r := new(Ring)
	for n := 1; n <= supers+ordinary; n++ {
		p := api.PN{Address: PN(n), Up: true, Tier: api.SuperNode}
		if n > supers {
			p.Tier, p.AttachedTo = api.OrdinaryNode, PN(min(2, supers))
		}
		r.PNs = append(r.PNs, p)
	}
	return r
}

// Named gives the first PNs of a ring names, and sites of the same names.
func (r *Ring) Named(names ...string) *Ring {
	for i, name := range names {
		r.PNs[i].Name, r.PNs[i].Site = name, name
	}
	return r
}

type place struct {
	id, pn    string
	at, share float64
}

func placeOf(key string) place {
	sum := sha1.Sum([]byte(key))
	return place{id: hex.EncodeToString(sum[:]), at: float64(binary.BigEndian.Uint64(sum[:])) / (1 << 64)}
}

func (r *Ring) places() (all []place) {
	for _, p := range r.PNs {
		for i := 0; i < 64 && p.Up && p.Tier == api.SuperNode; i++ {
			v := placeOf(fmt.Sprint(p.Address, "#", i))
			v.pn = p.Address
			all = append(all, v)
		}
	}
	slices.SortFunc(all, func(a, b place) int { return strings.Compare(a.id, b.id) })
	for i := range all {
		all[i].share = math.Mod(1+all[i].at-all[(i+len(all)-1)%len(all)].at, 1)
	}
	return all
}

func successor(all []place, at float64) place {
	return all[max(0, slices.IndexFunc(all, func(p place) bool { return p.at >= math.Mod(at, 1) }))]
}

// Ring describes the PNs.
func (r *Ring) Ring(context.Context) (api.Ring, error) {
	out, places := api.Ring{Domain: "example.org", Self: PN(1), PNs: slices.Clone(r.PNs), Cuts: slices.Clone(r.Cuts)}, r.places()
	for i := range out.PNs {
		p := &out.PNs[i]
		if !p.Up {
			*p = api.PN{Address: p.Address, Name: p.Name}
			continue
		}
		for _, v := range places {
			if v.pn == p.Address {
				p.Positions, p.Share = append(p.Positions, v.at), p.Share+v.share
			}
		}
		p.SIP, _ = netip.ParseAddrPort(strings.Replace(p.Address, ":7500", ":5060", 1))
		p.Users, p.Replicas = int(math.Round(1000*p.Share)), int(math.Round(2000*p.Share))
	}
	return out, r.Err
}

// VirtualNodes returns ideal routing tables.
func (r *Ring) VirtualNodes(_ context.Context, pn string) (nodes []api.VirtualNode, _ error) {
	places := r.places()
	for i, p := range places {
		if p.pn != pn {
			continue
		}
		v := api.VirtualNode{ID: p.id, Share: p.share, Predecessor: places[(i+len(places)-1)%len(places)].pn}
		for _, next := range slices.Concat(places[i:], places[:i]) {
			if next.pn != pn && len(v.Successors) < 8 && !slices.Contains(v.Successors, next.pn) {
				v.Successors = append(v.Successors, next.pn)
			}
		}
		for exponent := 153; exponent < 160; exponent++ {
			to := successor(places, p.at+math.Ldexp(1, exponent-160))
			v.Fingers = append(v.Fingers, api.Finger{Exponent: exponent, ID: to.id, PN: to.pn})
		}
		nodes = append(nodes, v)
	}
	return nodes, r.Err
}

// LookupUser finds a user by way of the third PN. Only 1001 is a subscriber.
func (r *Ring) LookupUser(_ context.Context, user string) (api.RingUser, error) {
	if strings.Contains(user, " ") {
		return api.RingUser{}, errors.New("this is no user")
	}
	u := api.RingUser{AOR: "sip:" + user + "@example.org", Subscriber: user == "1001"}
	u.Position = placeOf(u.AOR).at
	u.Owner = successor(r.places(), u.Position).pn
	u.Hops = []string{PN(min(3, len(r.PNs))), u.Owner}
	if u.Subscriber {
		u.Contacts = []api.RingContact{{URI: "sip:1001@10.0.0.7:5060", PN: PN(1), Transport: "udp", Source: netip.MustParseAddrPort("198.51.100.7:40312"), Expires: 540}}
	}
	return u, r.Err
}

// LeaveRing notes the change.
func (r *Ring) LeaveRing(_ context.Context, pn string, force bool) error {
	r.Changes = append(r.Changes, fmt.Sprint("leave ", pn, " force=", force))
	return r.Err
}

// Promote notes the change.
func (r *Ring) Promote(_ context.Context, pn string) error {
	r.Changes = append(r.Changes, "promote "+pn)
	return r.Err
}

// SetPN notes the change.
func (r *Ring) SetPN(_ context.Context, pn string, s api.PNSettings) error {
	fields, _ := json.Marshal(s) // its types always encode
	r.Changes = append(r.Changes, "set "+pn+" "+string(fields))
	return r.Err
}
