//go:build soak

package release

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"net/http"

	"bellwether/controller/api"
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
	client := api.Over(p.socket, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", p.socket)
	})
	defer client.Close()
	_, err = api.Do[any](ctx, client, http.MethodPost, "/", nil, bytes.NewReader(body))
	return err
}
