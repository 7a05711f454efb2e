package visitor

import (
	"context"
	"fmt"

	"github.com/coder/websocket"

	"bellwether/media/webcall/protocol"
)

// page is the connection to a balancer or a proxy.
type page struct {
	uri  string
	ws   *websocket.Conn
	call string
	seq  uint32
}

// refusal is a message that ends or refuses the call.
type refusal struct{ protocol.Message }

func (r *refusal) Error() string {
	return fmt.Sprintf("the proxy sent %s %d %s", r.Type, r.Code, r.Reason)
}

func dial(ctx context.Context, uri, call string) (*page, error) {
	ws, _, err := websocket.Dial(ctx, uri, nil)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", uri, err)
	}
	return &page{uri: uri, ws: ws, call: call}, nil
}

func (p *page) close() { _ = p.ws.CloseNow() }

func (p *page) send(ctx context.Context, m protocol.Message) error {
	p.seq++
	m.Seq, m.Call = p.seq, p.call
	return p.ws.Write(ctx, websocket.MessageText, m.Append(nil))
}

func (p *page) receive(ctx context.Context) (protocol.Message, error) {
	_, b, err := p.ws.Read(ctx)
	if err != nil {
		return protocol.Message{}, fmt.Errorf("read from the proxy: %w", err)
	}
	m, err := protocol.Parse(b)
	switch m.Type {
	case protocol.Reject, protocol.Busy, protocol.EndCall, protocol.Error:
		err = &refusal{m}
	}
	return m, err
}
