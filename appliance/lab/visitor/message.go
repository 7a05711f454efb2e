package visitor

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// Message is what a visitor leaves when nobody answers.
type Message struct {
	ID           string // the same in a retry
	Call         string // the page's id of the unanswered call, if any
	Number, Text string
}

// Leave posts a message to the port of v.URL, and returns nil once it is kept.
func (v Visitor) Leave(ctx context.Context, m Message) error {
	body, _ := json.Marshal(map[string]any{ // of strings
		"id": m.ID, "call": m.Call, "number": m.Number, "text": m.Text,
		"group": v.Group, "name": v.From, "subject": v.Subject, "page": v.Page, "fields": v.Fields,
	})
	url := "http" + strings.TrimSuffix(strings.TrimPrefix(v.URL, "ws"), "ws") + "message"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("leave a message: %w", err)
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request) // never through $HTTP_PROXY
	if err != nil {
		return fmt.Errorf("leave a message: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusNoContent {
		cause, _ := io.ReadAll(io.LimitReader(response.Body, 512))
		return fmt.Errorf("leave a message: %s: %s", response.Status, bytes.TrimSpace(cause))
	}
	return nil
}
