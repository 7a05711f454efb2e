package admin

import (
	"net/http"
	"slices"

	"bellwether/controller/api"
)

func (h *handler) archive(r *http.Request) (any, error) {
	span := r.URL.Query().Get("span")
	if !slices.Contains(api.ArchiveSpans, span) {
		return nil, api.Errorf(api.Invalid, "span is %.40q", span).Advise("write hour, day or week")
	}
	a, err := h.src.Archive(r.Context(), span)
	a.Steps = notNil(a.Steps)
	return a, err
}
