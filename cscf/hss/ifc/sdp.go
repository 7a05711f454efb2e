package ifc

import (
	"slices"

	"bellwether/cscf/sipmsg/sdp"
)

// sessionDescription returns the lines of all session descriptions in the body.
func (r *Request) sessionDescription() []string {
	if body := r.Message.Body(); string(body) != r.body {
		r.body, r.sdp = string(body), nil
		for part := range sdp.All(r.Message) {
			r.sdp = slices.AppendSeq(r.sdp, sdp.Lines(part.Text()))
		}
	}
	return r.sdp
}
