package rpc

import (
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"bellwether/controller/link"
	"bellwether/cscf/role"
)

// failingPeer answers a query with its text as the error, and closes the link upon an empty one.
type failingPeer struct{ link.Handler }

func (failingPeer) Call(c *link.Conn, _ string, payload []byte) ([]byte, error) {
	var m QueryMsg
	if err := Decode(payload, &m); err != nil || len(m.Query) == 0 {
		c.Close()
	}
	return nil, errors.New(string(m.Query))
}

// The texts are those of release 0.3.0.
func TestAnErrorFromALinkSaysWhetherTheQueryMayHaveRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := link.New(near, failingPeer{}, link.Options{})
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { _ = c.Run() })
		wg.Go(func() { _ = link.New(far, failingPeer{}, link.Options{}).Run() })
		for _, tt := range []struct {
			text                  string
			transient, mayHaveRun bool
		}{
			{"query group 7: the group is not served here", true, false},
			{"call query: query group 7: the group is not served here", true, false},
			{"query group 7: its worker process is not linked to this front", true, false},
			{"query group 8: the group is not served here", true, true},
			{"deregister a: group is not served here", true, true},
			{"the proxy's calls are being moved", true, true},
			{"call query: link is closed", true, true},
			{"the query is unknown", false, false},
			{"", true, true},
			{"after the link has closed", true, false},
		} {
			_, err := CallQuery(t.Context(), c, QueryMsg{Group: 7, Query: []byte(tt.text)})
			if got, ok := errors.AsType[role.DeliveryError](err); err == nil || ok != tt.transient || got.MayHaveRun != tt.mayHaveRun {
				t.Errorf("got %#v, want %+v", err, tt)
			}
		}
	})
}
