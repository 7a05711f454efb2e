package ifc

import (
	"io"
	"mime"
	"mime/multipart"
	"strings"

	"bellwether/cscf/sipmsg"
)

// Limits of the search for SDP in a multipart body (RFC 5621).
const (
	maxNesting = 3
	maxParts   = 16
)

func (r *Request) sessionDescription() string {
	if body := r.Message.Body(); string(body) != r.body {
		contentType, _ := r.Message.Value(sipmsg.ContentType)
		r.body = string(body)
		r.sdp = extractSDP(contentType, r.body, maxNesting)
	}
	return r.sdp
}

// extractSDP returns the lines of all session descriptions in a body.
func extractSDP(contentType, body string, nesting int) string {
	if media, _, _ := strings.Cut(contentType, ";"); strings.EqualFold(strings.TrimSpace(media), "application/sdp") {
		return body
	}
	media, params, err := mime.ParseMediaType(contentType)
	if err != nil || nesting == 0 || !strings.HasPrefix(media, "multipart/") {
		return ""
	}
	var all []string
	parts := multipart.NewReader(strings.NewReader(body), params["boundary"])
	for range maxParts {
		part, err := parts.NextPart()
		if err != nil {
			break
		}
		content, _ := io.ReadAll(part) // a part without its closing boundary still counts
		all = append(all, extractSDP(part.Header.Get("Content-Type"), string(content), nesting-1))
	}
	return strings.Join(all, "\n")
}
