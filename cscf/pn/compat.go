package pn

// peersTakeOneToken is false beside a PN of 0.2.0, to which a phone may turn in the middle of a call.
func (p *PN) peersTakeOneToken() bool { return !p.Peers.Ring.HasEarlierPeer() }

// peersHideLeg is false beside a PN of 0.2.0, which passes P-Charging-Vector to its phones.
func (p *PN) peersHideLeg() bool { return !p.Peers.Ring.HasEarlierPeer() }
