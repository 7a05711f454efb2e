package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"bellwether/controller/api"
)

// GrantSource has who may work with the cluster from other machines.
type GrantSource interface {
	// Grants lists who may work with the cluster from other machines, by name.
	Grants(ctx context.Context) ([]api.Grant, error)
	// Grant stores one that has passed Check, in the place of an earlier one of
	// that name, and Revoke ends one.
	Grant(ctx context.Context, g api.Grant) error
	Revoke(ctx context.Context, name string) error
}

var errRemote = RingLacks("remote access", "run the commands on the machine of a PN")

func (h *handler) accessRoutes() []Route {
	return []Route{{
		ID: "getAccess", Method: "GET", Path: api.PathAccess, Role: api.Viewer,
		Summary: "Get the caller's name and role", Response: api.Access{},
		answer: func(r *http.Request) (any, error) { return h.src.Access(r.Context()) },
	}}
}

func grantRoutes(src GrantSource) []Route {
	return []Route{{
		ID: "listGrants", Method: "GET", Path: api.PathGrants, Role: api.Viewer,
		Summary: "List the grants of remote access", Response: []api.Grant{},
		answer: func(r *http.Request) (any, error) { return listed(src.Grants(r.Context())) },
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
			return struct{}{}, src.Grant(r.Context(), g)
		}),
	}, {
		ID: "deleteGrant", Method: "DELETE", Path: api.PathGrants, Role: api.Administrator,
		Summary: "Revoke a grant", Params: []Param{required("name", "The name in the grant.", "alice")}, Response: struct{}{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return struct{}{}, src.Revoke(r.Context(), name)
		}),
	}}
}
