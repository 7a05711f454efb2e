package p2p

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/directory"
	"bellwether/media/mediaserver/kv"
)

// maxBootstrap is how many PNs a token names.
const maxBootstrap = 5

// maxRequest bounds the body of a route, in bytes. It has room for audio in base64.
const maxRequest = 2 * kv.MaxBlob

// route is the path of an admin route that only a PN has. It takes a Q by POST, and answers an R.
type route[Q, R any] string

// none is the request or the answer of a route that has nothing to say.
type none struct{}

// serve returns the route with f as its answer.
func (r route[Q, R]) serve(f func(context.Context, Q) (R, error)) admin.Route {
	return admin.NewRoute(http.MethodPost, string(r), admin.Receive(maxRequest, func(hr *http.Request, q Q) (any, error) {
		result, err := f(hr.Context(), q)
		return result, withCode(err)
	}))
}

// withCode gives an error of the PN a code of the API, and keeps its text.
func withCode(err error) error {
	if err == nil {
		return nil
	}
	code := api.Conflict
	if e, ok := errors.AsType[*api.Error](err); ok {
		code = e.Code
	} else if errors.Is(err, directory.ErrNoUser) {
		code = api.Invalid
	}
	return api.Errorf(code, "%v", err)
}

type forgetRequest struct {
	PN string `json:"pn"`
}

const (
	domainRoute route[none, string]        = "/v1/pn/domain"
	forgetRoute route[forgetRequest, none] = "/v1/pn/forget"
)

// routes returns the admin routes that only a PN has.
func routes(p *pn.PN, domain string, source *pnadmin.Source) []admin.Route {
	return slices.Concat([]admin.Route{
		domainRoute.serve(func(context.Context, none) (string, error) { return domain, nil }),
		forgetRoute.serve(func(ctx context.Context, q forgetRequest) (none, error) { return none{}, p.Directory.Forget(ctx, q.PN) }),
	}, storeRoutes(p.Directory), trustRoutes(p.Trust().(*trust)), restoreRoutes(source, domain))
}
