package backend

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// Bans lists the operators' bans with their hits everywhere, and what each node
// bans by itself.
func (s *Backend) Bans(ctx context.Context) (api.BanList, error) {
	hits := map[string]uint64{}
	var auto []api.Ban
	take := func(node string, r rpc.BansReply) {
		for prefix, n := range r.Hits {
			hits[prefix] += n
		}
		for _, b := range r.Bans {
			prefix, err := netip.ParsePrefix(b.Source)
			if err != nil {
				continue // of a later version
			}
			auto = append(auto, api.Ban{Prefix: prefix, Automatic: true, Node: node, Since: b.Since, Until: b.Until, Reason: b.Reason, Hits: b.Hits})
		}
	}
	take(s.cfg.Node, s.bans())
	silent := s.cfg.Hub.AskFronts(ctx, rpc.Bans, nil, func(node string, b []byte) error {
		var r rpc.BansReply
		if err := rpc.Decode(b, &r); err != nil {
			return err
		}
		take(node, r)
		return nil
	})
	now := time.Now()
	out := api.BanList{Bans: []api.Ban{}, Silent: silent}
	for b := range s.cfg.Controller.State().Bans() {
		if !b.Ended(now) {
			shown := ban(b)
			shown.Hits = hits[b.Prefix.String()]
			out.Bans = append(out.Bans, shown)
		}
	}
	slices.SortFunc(auto, func(a, b api.Ban) int { return a.Since.Compare(b.Since) })
	out.Bans = append(out.Bans, auto...)
	return out, nil
}

func ban(b state.Ban) api.Ban {
	out := api.Ban{Prefix: b.Prefix, Allow: b.Allow, Web: b.Web, Since: time.Unix(b.Since, 0).UTC(), Reason: b.Reason}
	if b.Until != 0 {
		out.Until = time.Unix(b.Until, 0).UTC()
	}
	return out
}

// AddBan stores an operator's ban or allowance, at all nodes.
func (s *Backend) AddBan(ctx context.Context, n api.NewBan) (api.Ban, error) {
	if !n.Force {
		if err := s.harmful(n); err != nil {
			return api.Ban{}, err
		}
	}
	b := state.Ban{Prefix: n.Prefix, Allow: n.Allow, Web: n.Web, Since: time.Now().Unix(), Reason: n.Reason}
	if n.Seconds > 0 {
		b.Until = b.Since + n.Seconds
	}
	if err := s.commit(context.WithoutCancel(ctx), state.Command{PutBan: &b}); err != nil {
		return api.Ban{}, err
	}
	what := "ban add"
	if b.Allow {
		what = "ban add --allow"
	} else if b.Web {
		what = "ban add --web"
	}
	detail := b.Reason
	if b.Until != 0 {
		detail = strings.TrimSpace("until " + ban(b).Until.Format(time.DateTime) + " " + detail)
	}
	s.Record(ctx, what, b.Prefix.String(), detail)
	return ban(b), nil
}

// harmful refuses rules that an operator hardly means.
func (s *Backend) harmful(r api.NewBan) error {
	p := r.Prefix
	force := fmt.Sprintf("to do it anyway: 'bellwether ban add %s --force'", p)
	if r.Allow {
		force = fmt.Sprintf("to do it anyway: 'bellwether ban add %s --allow --force'", p)
	} else if r.Web {
		force = fmt.Sprintf("behind a reverse proxy, set webcall.trusted_proxies; to do it anyway: 'bellwether ban add %s --web --force'", p)
	}
	for b := range s.cfg.Controller.State().Bans() {
		switch {
		case !r.Web || b.Web || b.Ended(time.Now()):
		case b.Allow && b.Prefix.Contains(p.Addr()):
			return api.Errorf(api.Conflict, "%s is allowed, so no ban applies to it", short(b.Prefix)).Advise("see 'bellwether ban list'")
		case b.Prefix == p:
			return api.Errorf(api.Conflict, "%s is banned from everything already", short(p)).Advise("see 'bellwether ban list'")
		}
	}
	switch {
	case p.IsValid() && p.Bits() < 8: // two halves are the whole
		return api.Errorf(api.Conflict, "%s covers all or a large part of the address space", p).Advise(force)
	case r.Allow:
		return nil
	}
	for n := range s.cfg.Controller.State().Nodes() {
		addrs := []netip.Addr{n.Service, n.Service6}
		if a, err := netip.ParseAddrPort(n.ClusterAddr); err == nil {
			addrs = append(addrs, a.Addr())
		}
		for _, a := range addrs {
			if a.IsValid() && p.Contains(a.Unmap()) {
				return api.Errorf(api.Conflict, "%s contains %s, an address of node %s", p, a, n.Name).Advise(force)
			}
		}
	}
	return nil
}

// RemoveBan ends what an operator banned or allowed, and what nodes banned by
// themselves within it.
func (s *Backend) RemoveBan(ctx context.Context, p netip.Prefix) (api.Unban, error) {
	out := api.Unban{Prefix: p}
	st := s.cfg.Controller.State()
	if b, ok := st.Ban(p); ok {
		if err := s.commit(context.WithoutCancel(ctx), state.Command{RemoveBan: &state.RemoveBan{Prefix: p}}); err != nil {
			return out, err
		}
		out.Removed = !b.Ended(time.Now())
	}
	out.Automatic = s.cfg.Guard.Lift(p, time.Now())
	s.cfg.Hub.AskFronts(ctx, rpc.Unban, rpc.Encode(rpc.UnbanMsg{Prefix: p.String()}), func(_ string, b []byte) error {
		var r rpc.UnbanReply
		err := rpc.Decode(b, &r)
		out.Automatic += r.Ended
		return err
	})
	if !out.Removed && out.Automatic == 0 {
		err := api.Errorf(api.NotFound, "%s is neither banned nor allowed", p).Advise("list the entries with 'bellwether ban list'")
		for b := range st.Bans() {
			if !b.Allow && b.Prefix.Bits() < p.Bits() && b.Prefix.Contains(p.Addr()) && !b.Ended(time.Now()) {
				err = err.Advise(fmt.Sprintf("the enclosing network %s is banned: remove that ban, or add an exception with 'bellwether ban add --allow %s'", b.Prefix, short(p)))
			}
		}
		return out, err
	}
	s.Record(ctx, "ban remove", p.String(), fmt.Sprintf("automatic bans lifted: %d", out.Automatic))
	return out, nil
}

// short is a prefix as people write it.
func short(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

// bans says what this node bans by itself.
func (s *Backend) bans() rpc.BansReply {
	r := rpc.BansReply{Hits: map[string]uint64{}}
	for _, b := range s.cfg.Guard.Bans(time.Now()) {
		r.Bans = append(r.Bans, rpc.AutoBan{Source: b.Source.String(), Since: b.Since, Until: b.Until, Hits: b.Hits, Reason: b.Reason})
	}
	for prefix, n := range s.cfg.Guard.Hits() {
		r.Hits[prefix.String()] = n
	}
	return r
}

// bansAsked answers another front.
func (s *Backend) bansAsked(from hub.Peer, method string, payload []byte) ([]byte, error) {
	if from.Sender() != hub.FrontProcess {
		return nil, errors.New("only other fronts may query bans")
	}
	switch method {
	case rpc.Bans:
		return rpc.Encode(s.bans()), nil
	case rpc.Unban:
		var m rpc.UnbanMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		prefix, err := netip.ParsePrefix(m.Prefix)
		if err != nil {
			return nil, fmt.Errorf("lift bans: %w", err)
		}
		return rpc.Encode(rpc.UnbanReply{Ended: s.cfg.Guard.Lift(prefix, time.Now())}), nil
	}
	return nil, errors.New("unknown ban query")
}
