package directory

import "bellwether/cscf/pn/peers"

// answerForHolders answers a PN of 0.3.0, which tells the holders of an identity apart only once
// every PN has answered.
func (dir *Directory) answerForHolders() {
	peers.HandleAll(dir.peers, "holders", func(struct{}) (struct{}, error) { return struct{}{}, nil })
}
