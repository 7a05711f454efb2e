package mesh

import (
	"fmt"
	"net"
	"testing"
)

type remoteConn struct {
	net.Conn
	host byte
}

func (c remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.host)} }
func (remoteConn) Close() error           { return nil }

func TestAllMembersOfALargeClusterCanDialAtOnce(t *testing.T) {
	m := &Mesh{cfg: Config{MaxHandshakes: defaultHandshakes}}
	m.roster.Store(new(roster))
	var members []Member
	for i := range 31 {
		members = append(members, Member{fmt.Sprint("n", i), fmt.Sprintf("192.0.2.%d:7400", i)})
	}
	m.SetMembers(members, nil)
	for i := range 16 * len(members) {
		if m.enter(remoteConn{host: byte(i % len(members))}) == nil || len(m.shaking) != i+1 {
			t.Fatalf("handshake %d is refused, or evicts another", i)
		}
	}
	if m.enter(remoteConn{}) != nil {
		t.Error("the handshakes have no limit")
	}
}
