package pn

import (
	"context"
	"strconv"

	"bellwether/cscf/pn/directory"
	"bellwether/ha/chord"
)

// connectionService takes the Conn of a flow in decimal, and answers "true" while that is open.
const connectionService = "connection"

func (rp *Reports) answerConnection(_ context.Context, _ chord.Peer, request []byte) ([]byte, error) {
	conn, err := strconv.ParseUint(string(request), 10, 64)
	return strconv.AppendBool(nil, rp.sockets.IsOpen(conn)), err
}

// Disconnected reports whether a phone's PN says that the connection of its registration has closed.
func (rp *Reports) Disconnected(ctx context.Context, phone directory.Phone) bool {
	if phone.Conn == 0 || rp.peers.Ring.IsDown(phone.PN) {
		return false
	}
	open, err := rp.peers.Ask(ctx, phone.PN, connectionService, strconv.AppendUint(nil, phone.Conn, 10))
	return err == nil && string(open) != "true"
}
