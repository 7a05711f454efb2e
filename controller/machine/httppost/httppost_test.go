package httppost

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func redirect(location string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, location, http.StatusFound) }
}

func TestRetryAfter(t *testing.T) {
	for value, want := range map[string]time.Duration{"60": time.Minute, "999999": maxPause, "Fri, 31 Dec 2999 23:59:59 GMT": maxPause, "-1": 0, "": 0} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", value)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		err := New(server.URL).Post(t.Context(), nil, nil)
		if got, _ := errors.AsType[Throttled](err); got.Pause != want || !errors.Is(err, Status(429)) {
			t.Errorf("%q gives %v, with a pause of %v", value, err, got.Pause)
		}
		server.Close()
	}
}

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
		{"a redirect to the result of a script", "<nil>", redirect("https://script.googleusercontent.com/macros/echo?user_content_key=1")},
		{"a redirect to a home page", "302 Found", redirect("https://www.example.org/")},
		{"a redirect to a login", "302 Found", redirect("https://accounts.example.org/?next=script.googleusercontent.com")},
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
