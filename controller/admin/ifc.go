package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// routeIFCs adds the routes of filter criteria.
func (h *handler) routeIFCs() {
	const withFile = 2 * api.MaxIFCFile // in base64
	owner := func(r *http.Request) api.IFCOwner {
		return api.IFCOwner{Kind: r.URL.Query().Get("kind"), Name: r.URL.Query().Get("name")}
	}
	h.get(api.PathIFC, func(r *http.Request) (any, error) {
		list, err := h.src.FilterCriteria().IFCs(r.Context(), owner(r), r.URL.Query().Get("after"))
		list.Criteria, list.Profiles = notNil(list.Criteria), notNil(list.Profiles)
		return list, err
	})
	h.answer("POST "+api.PathIFC, received(func(r *http.Request, n api.NewIFC) (any, error) {
		return h.src.FilterCriteria().AddIFC(r.Context(), n)
	}))
	h.answer("DELETE "+api.PathIFC, received(func(r *http.Request, removal api.IFCRemoval) (any, error) {
		return h.src.FilterCriteria().RemoveIFC(r.Context(), removal)
	}))
	h.get(api.PathIFCXML, named("kind", func(r *http.Request, _ string) (any, error) {
		return h.src.FilterCriteria().ExportIFC(r.Context(), owner(r))
	}))
	h.answer("PUT "+api.PathIFCXML, receivedUpTo(withFile, func(r *http.Request, i api.IFCImport) (any, error) {
		return h.src.FilterCriteria().ImportIFC(r.Context(), i)
	}))
	h.answer("POST "+api.PathIFCCheck, receivedUpTo(withFile, func(r *http.Request, q api.IFCQuery) (any, error) {
		check, err := h.src.FilterCriteria().CheckIFC(r.Context(), q)
		check.Results = notNil(check.Results)
		return check, err
	}))
}
