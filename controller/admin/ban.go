package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) banRoutes() []Route {
	return []Route{{
		ID: "listBans", Method: "GET", Path: api.PathBans, Role: api.Viewer,
		Summary: "List the banned and the allowed networks", Response: api.BanList{},
		answer: func(r *http.Request) (any, error) {
			list, err := h.src.Bans(r.Context())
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
			return h.src.AddBan(r.Context(), b)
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
			return h.src.RemoveBan(r.Context(), p)
		}),
	}}
}
