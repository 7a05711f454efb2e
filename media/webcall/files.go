package webcall

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"bellwether/media/webcall/widget"
)

// widgetFile serves a file of the widget to any site.
func widgetFile(name string) http.HandlerFunc {
	plain, contentType, ok := widget.File(name)
	if !ok {
		return http.NotFound
	}
	packed := sync.OnceValues(func() (compressed []byte, etag string) {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, _ = z.Write(plain) // to memory
		_ = z.Close()
		sum := sha256.Sum256(plain)
		return b.Bytes(), fmt.Sprintf(`W/"%x"`, sum[:8])
	})
	return func(w http.ResponseWriter, r *http.Request) {
		body, etag := packed()
		h := w.Header()
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			h.Set("Content-Encoding", "gzip")
		} else {
			body = plain
		}
		h.Set("Content-Type", contentType)
		h.Set("Access-Control-Allow-Origin", "*")
		h.Set("Cross-Origin-Resource-Policy", "cross-origin")
		h.Set("Cache-Control", "max-age=300")
		h.Set("Vary", "Accept-Encoding")
		h.Set("ETag", etag)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
	}
}
