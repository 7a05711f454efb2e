package webrtc

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/pion/stun/v4"
)

const (
	consentTimeout = 30 * time.Second // RFC 7675 §5.1
	maxPairs       = 8                // of one transport; the one checked longest ago makes room
)

// pair is a candidate pair that has passed a connectivity check.
type pair struct {
	transport *Transport
	remote    netip.AddrPort
	tcp       *tcpConn // nil: UDP

	// Guarded by transport.mu.
	checked   time.Time
	nominated bool
	used      bool // DTLS or media has come by it, so it works in both directions
}

func (p *pair) write(b []byte) error {
	if p.tcp != nil {
		return p.tcp.enqueue(b)
	}
	return p.transport.socket.WriteTo(b, p.remote)
}

// check answers a connectivity check (RFC 8445 §7.3) and returns its pair. For
// anything else it returns nil and sends nothing, so that the port does not
// reflect traffic.
func (l *Listener) check(b []byte, from netip.AddrPort, conn *tcpConn) *pair {
	request := &stun.Message{Raw: b}
	var username stun.Username
	if request.Decode() != nil || request.Type != stun.BindingRequest || username.GetFrom(request) != nil ||
		stun.Fingerprint.Check(request) != nil {
		return nil
	}
	local, remote, _ := strings.Cut(string(username), ":")
	l.mu.RLock()
	t := l.transports[local]
	l.mu.RUnlock()
	if t == nil {
		return nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	integrity := stun.NewShortTermIntegrity(t.local.Pwd)
	if t.closed || t.peer.known() && remote != t.remoteUfrag || integrity.Check(request) != nil {
		return nil
	}
	response, err := stun.Build(stun.NewTransactionIDSetter(request.TransactionID), stun.BindingSuccess,
		&stun.XORMappedAddress{IP: from.Addr().AsSlice(), Port: int(from.Port())}, integrity, stun.Fingerprint)
	if err != nil {
		return nil
	}
	p := t.addPair(from, conn)
	p.checked = time.Now()
	nomination := nominates(request)
	if t.selected == nil || nomination && p.displaces(t.selected) {
		t.selected = p
	}
	p.nominated = p.nominated || nomination
	_ = p.write(response.Raw) // the peer retransmits
	t.startDTLS()
	return p
}

// displaces reports whether a nomination of p ends the selection of another pair. Firefox
// nominates in every check, and repeats those whose responses a firewall drops (RFC 5245
// §8.1.1.2), so a repeated nomination does not displace a pair in use.
func (p *pair) displaces(selected *pair) bool {
	return !p.nominated || !selected.used || p.checked.Sub(selected.checked) >= consentTimeout
}

// nominates reports whether USE-CANDIDATE is among the attributes that
// MESSAGE-INTEGRITY covers.
func nominates(m *stun.Message) bool {
	for _, a := range m.Attributes {
		if a.Type == stun.AttrUseCandidate || a.Type == stun.AttrMessageIntegrity {
			return a.Type == stun.AttrUseCandidate
		}
	}
	return false
}

// addPair returns the pair of an address, which it adds if need be. t.mu is held.
func (t *Transport) addPair(from netip.AddrPort, conn *tcpConn) *pair {
	i := slices.IndexFunc(t.pairs, func(p *pair) bool { return p.remote == from && p.tcp == conn })
	if i < 0 {
		if len(t.pairs) == maxPairs {
			var oldest *pair
			for _, p := range t.pairs {
				if p != t.selected && (oldest == nil || p.checked.Before(oldest.checked)) {
					oldest = p
				}
			}
			t.removePair(oldest)
		}
		i = len(t.pairs)
		t.pairs = append(t.pairs, &pair{transport: t, remote: from, tcp: conn})
	}
	if conn == nil {
		t.listener.pairs.Store(from, t.pairs[i])
	}
	return t.pairs[i]
}

// removePair forgets p, and selects the pair checked last if p was selected. t.mu is held.
func (t *Transport) removePair(p *pair) {
	t.pairs = slices.DeleteFunc(t.pairs, func(q *pair) bool { return q == p })
	if t.selected == p {
		t.selected = nil
		if len(t.pairs) > 0 {
			t.selected = slices.MaxFunc(t.pairs, func(a, b *pair) int { return a.checked.Compare(b.checked) })
		}
	}
	if p.tcp != nil {
		p.tcp.close()
		return
	}
	t.listener.pairs.CompareAndDelete(p.remote, p)
}
