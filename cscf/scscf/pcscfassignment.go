package scscf

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// assignPCSCF assigns an authenticated user to the P-CSCF of a Path entry. The command
// shares a commit with the S-CSCF's own assignment, which saves the P-CSCF a second one.
// The P-CSCF still checks the assignment before it forwards the 200, so the outcome does
// not matter here. On another node, its copy of the state would not show the commit in time.
func (c *CSCF) assignPCSCF(path, impu string) {
	s := c.core.State()
	if _, assigned := s.Assignment(state.PCSCF, impu); assigned {
		return
	}
	top, err := sipmsg.ParseNameAddr(path)
	if err != nil {
		return
	}
	uri, err := sipmsg.ParseURI(top.URI)
	if err != nil {
		return
	}
	tok, ok := c.cfg.Sealer.Open(uri.User)
	if g, _ := s.Group(tok.Group); !ok || g.Kind != state.PCSCF || s.ActiveNode(g.ID) != s.ActiveNode(c.cfg.Group) {
		return
	}
	assign := state.Assign{Kind: state.PCSCF, User: strings.Clone(impu), Hint: tok.Group}
	c.core.Propose(state.Command{Assign: &assign}, func(state.Result, error) {})
}
