//go:build soak

package release

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"

	"bellwether/media/mediaserver/kv"
)

// releasedPN writes records over the socket of a PN of chunkRelease, which takes POST / with an operation.
type releasedPN struct {
	kv.Records
	socket string
}

func (p releasedPN) Put(ctx context.Context, key string, records ...kv.Record) error {
	body, err := json.Marshal(map[string]any{"op": "put", "key": key, "records": records})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://pn/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", p.socket)
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		refusal, _ := io.ReadAll(response.Body) // the status says enough without it
		return fmt.Errorf("put %s: %s: %s", key, response.Status, refusal)
	}
	return nil
}
