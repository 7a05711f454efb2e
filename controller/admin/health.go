package admin

import (
	"fmt"
	"net/http"
)

// Health serves /metrics, /livez and /readyz, for ServeHealth.
// live, ready and well return nil, or why not; they are to judge from the data path
// and to answer at once. A node that is not live should be restarted, one
// that is not ready should get no new traffic. well is about what all nodes share, so
// /readyz?node leaves it out.
func Health(metrics http.Handler, live, ready, well func() error) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET /livez", verdict(live))
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		verdict(func() error {
			if err := ready(); err != nil || r.URL.Query().Has("node") {
				return err
			}
			return well()
		})(w, r)
	})
	return mux
}

func verdict(check func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		if err := check(); err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprintln(w, err)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}
