package admin

import (
	"fmt"
	"net/http"
	"time"

	"bellwether/controller/api"
)

func (h *handler) grantRoutes() []Route {
	return []Route{{
		ID: "getAccess", Method: "GET", Path: api.PathAccess, Role: api.Viewer,
		Summary: "Get the caller's name and role", Response: api.Access{},
		answer: func(r *http.Request) (any, error) { return h.src.Access(r.Context()) },
	}, {
		ID: "listGrants", Method: "GET", Path: api.PathGrants, Role: api.Viewer,
		Summary: "List the grants of remote access", Response: []api.Grant{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.Grants(r.Context())) },
	}, {
		ID: "putGrant", Method: "PUT", Path: api.PathGrants, Role: api.Administrator,
		Summary:     "Give a certificate a role",
		Description: "bellwether access grant issues the certificate and makes this request.", Request: api.Grant{},
		Example:  `{"name":"alice","role":"operator","until":"2099-01-01T00:00:00Z","certificate":"` + fmt.Sprintf("%064d", 0) + `"}`,
		Response: struct{}{},
		answer: received(func(r *http.Request, g api.Grant) (any, error) {
			if err := g.Check(time.Now()); err != nil {
				return nil, err
			}
			return struct{}{}, h.src.Grant(r.Context(), g)
		}),
	}, {
		ID: "deleteGrant", Method: "DELETE", Path: api.PathGrants, Role: api.Administrator,
		Summary: "Revoke a grant", Params: []Param{required("name", "The name in the grant.", "alice")}, Response: struct{}{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return struct{}{}, h.src.Revoke(r.Context(), name)
		}),
	}}
}
