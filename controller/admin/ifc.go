package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// CriteriaSource has filter criteria.
type CriteriaSource interface {
	// FilterCriteria returns the filter criteria, for one request.
	FilterCriteria() api.IFCSource
}

var errCriteria = RingLacks("filter criteria", seeModes)

func ifcRoutes(src CriteriaSource) []Route {
	const withFile = 2 * api.MaxIFCFile // in base64
	owner := func(r *http.Request) api.IFCOwner {
		return api.IFCOwner{Kind: r.URL.Query().Get("kind"), Name: r.URL.Query().Get("name")}
	}
	ownerKind := func(isRequired bool) Param {
		return oneOf("kind", "The kind of owner.", isRequired, api.IFCOfAll, api.IFCOfUser, api.IFCOfSet, api.IFCOfPSI)
	}
	ownerName := optional("name", "The user, the number of the set, or the PSI.", "alice")
	return []Route{{
		ID: "listIFCs", Method: "GET", Path: api.PathIFC, Role: api.Viewer,
		Summary: "List filter criteria", Description: "With an owner: the criteria that apply to it, in the order of evaluation. Without: a page of all.",
		Params: []Param{ownerKind(false), ownerName, pageAfter}, Response: api.IFCList{},
		answer: func(r *http.Request) (any, error) {
			list, err := src.FilterCriteria().IFCs(r.Context(), owner(r), r.URL.Query().Get("after"))
			list.Criteria, list.Profiles = notNil(list.Criteria), notNil(list.Profiles)
			return list, err
		},
	}, {
		ID: "addIFC", Method: "POST", Path: api.PathIFC, Role: api.Administrator,
		Summary: "Add a criterion or a shared set", Description: "All conditions must hold. The word not at the start of one negates it.",
		Request: api.NewIFC{}, Example: `{"owner":{"kind":"user","name":"alice"},"server":"sip:192.0.2.7","methods":"INVITE","cases":"orig"}`, Response: api.IFCChange{},
		answer: received(func(r *http.Request, n api.NewIFC) (any, error) {
			return src.FilterCriteria().AddIFC(r.Context(), n)
		}),
	}, {
		ID: "removeIFC", Method: "DELETE", Path: api.PathIFC, Role: api.Administrator,
		Summary: "Remove criteria or a shared set", Description: "Takes one of priority, use_set and everything.",
		Request: api.IFCRemoval{}, Example: `{"owner":{"kind":"user","name":"alice"},"everything":true}`, Response: api.IFCChange{},
		answer: received(func(r *http.Request, removal api.IFCRemoval) (any, error) {
			return src.FilterCriteria().RemoveIFC(r.Context(), removal)
		}),
	}, {
		ID: "exportIFC", Method: "GET", Path: api.PathIFCXML, Role: api.Viewer,
		Summary: "Get an owner's criteria as XML", Params: []Param{ownerKind(true), ownerName}, Response: api.IFCExport{},
		answer: named("kind", func(r *http.Request, _ string) (any, error) {
			return src.FilterCriteria().ExportIFC(r.Context(), owner(r))
		}),
	}, {
		ID: "importIFC", Method: "PUT", Path: api.PathIFCXML, Role: api.Administrator,
		Summary: "Replace criteria with those of an XML file", Description: "Without an owner, the file is an IMSSubscription, which also replaces the identities.",
		Request: api.IFCImport{}, Example: `{"owner":{"kind":"set","name":"1"},"file":"PFNlcnZpY2VQcm9maWxlLz4="}`, Response: api.IFCChange{},
		answer: receivedUpTo(withFile, func(r *http.Request, i api.IFCImport) (any, error) {
			return src.FilterCriteria().ImportIFC(r.Context(), i)
		}),
	}, {
		ID: "checkIFC", Method: "POST", Path: api.PathIFCCheck, Role: api.Viewer,
		Summary: "Evaluate criteria for a SIP request",
		Request: api.IFCQuery{}, Example: `{"owner":{"kind":"all"},"request":"SU5WSVRFIHNpcDpib2JAZXhhbXBsZS5vcmc="}`, Response: api.IFCCheck{},
		answer: receivedUpTo(withFile, func(r *http.Request, q api.IFCQuery) (any, error) {
			check, err := src.FilterCriteria().CheckIFC(r.Context(), q)
			check.Results = notNil(check.Results)
			return check, err
		}),
	}}
}
