package overlay

import "bellwether/ha/chord"

// Between returns the routes to the peers that have direct links to both this one and p.
func (o *Overlay) Between(p chord.Peer) map[chord.Peer]Route {
	o.mu.Lock()
	defer o.mu.Unlock()
	routes := map[chord.Peer]Route{}
	for peer, s := range o.sessions {
		if s.reaches[p] && s.current != nil && s.current.via == "" {
			routes[peer] = s.current.route()
		}
	}
	return routes
}
