package admin

import (
	"context"
	"net/http"
	"net/netip"

	"bellwether/controller/api"
)

// BanSource has the bans.
type BanSource interface {
	// Bans lists what is banned and allowed.
	Bans(ctx context.Context) (api.BanList, error)
	// AddBan stores a ban that has passed Check.
	AddBan(ctx context.Context, b api.NewBan) (api.Ban, error)
	// RemoveBan ends one, given as api.ParsePrefix gives it.
	RemoveBan(ctx context.Context, p netip.Prefix) (api.Unban, error)
}

var errBans = RingLacks("list of bans", "each PN limits floods by itself; block an address in the firewall")

func banRoutes(src BanSource) []Route {
	return []Route{{
		ID: "listBans", Method: "GET", Path: api.PathBans, Role: api.Viewer,
		Summary: "List the banned and the allowed networks", Response: api.BanList{},
		answer: func(r *http.Request) (any, error) {
			list, err := src.Bans(r.Context())
			list.Bans, list.Silent = notNil(list.Bans), notNil(list.Silent)
			return list, err
		},
	}, {
		ID: "putBan", Method: "PUT", Path: api.PathBans, Role: api.Operator,
		Summary: "Ban a network, or exempt it from limits",
		Request: api.NewBan{}, Example: `{"prefix":"192.0.2.0/24","seconds":3600,"reason":"scanner"}`, Response: api.Ban{},
		answer: received(func(r *http.Request, b api.NewBan) (any, error) {
			if err := b.Check(); err != nil {
				return nil, err
			}
			return src.AddBan(r.Context(), b)
		}),
	}, {
		ID: "deleteBan", Method: "DELETE", Path: api.PathBans, Role: api.Operator,
		Summary: "End a ban or an exemption",
		Params:  []Param{required("prefix", "An address or a network.", "192.0.2.0/24")}, Response: api.Unban{},
		answer: named("prefix", func(r *http.Request, text string) (any, error) {
			p, err := api.ParsePrefix(text)
			if err != nil {
				return nil, err
			}
			return src.RemoveBan(r.Context(), p)
		}),
	}}
}
