package httppost

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPost(t *testing.T) {
	for _, tt := range []struct {
		name, want string
		serve      http.HandlerFunc
	}{
		{"the URL's user is sent", "<nil>", func(w http.ResponseWriter, r *http.Request) {
			if _, password, _ := r.BasicAuth(); password != "secret" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}},
		{"a redirect is not followed", "307 Temporary Redirect", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/other", http.StatusTemporaryRedirect)
		}},
		{"an endless body is not read", "<nil>", func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		}},
		{"a huge header is not read", "exceeded", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X", strings.Repeat("x", 2*maxResponse))
		}},
		{"a response that repeats the URL is not quoted", "malformed", func(w http.ResponseWriter, r *http.Request) {
			c, _, _ := http.NewResponseController(w).Hijack()
			_, _ = fmt.Fprintln(c, "POST", r.RequestURI)
			_ = c.Close()
		}},
	} {
		server := httptest.NewServer(tt.serve)
		c := New(strings.Replace(server.URL, "//", "//user:secret@", 1) + "/secret?key=secret")
		if got := fmt.Sprint(c.Host(), c.Post(t.Context(), nil, nil)); !strings.Contains(got, tt.want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %s", tt.name, got)
		}
		server.Close()
	}
}
