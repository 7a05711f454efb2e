package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) failures(r *http.Request, after string, limit int) (any, error) {
	refused := r.URL.Query().Get("refused")
	if refused != "" && refused != "true" && refused != "false" {
		return nil, api.Errorf(api.Invalid, "refused is %q", refused).Advise("write true or false")
	}
	q := api.FailureQuery{Refused: refused == "true", Match: r.URL.Query().Get("match"), After: after, Limit: limit}
	page, err := h.src.Failures(r.Context(), q)
	page.Failures = notNil(page.Failures)
	return page, err
}
