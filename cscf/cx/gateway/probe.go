package gateway

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

const probeTimeout = 3 * time.Second

// probe answers the query "probe IMPU [IMPI]" with a UAR and an LIR. It sends no MAR
// or SAR: those fetch secrets, and move the user to this S-CSCF.
func (g *Gateway) probe(node *diameter.Node, identities string) ([]byte, error) {
	impu, impi, _ := strings.Cut(identities, " ")
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	var steps []api.HSSProbeStep
	for _, m := range []*diameter.Message{g.route.UAR(hss.UserAuthorization{IMPI: impi, IMPU: impu}), g.route.LIR(hss.LocationInfo{IMPU: impu})} {
		began := time.Now()
		answer, err := node.Request(ctx, g.hssPeers, m)
		step := api.HSSProbeStep{Request: m.Name(), MS: float64(time.Since(began).Microseconds()) / 1000}
		if err != nil {
			step.Error = err.Error()
			return json.Marshal(append(steps, step))
		}
		result := answer.Result()
		step.Result, step.OK = result.String(), result.OK() || result == diameter.IdentityNotRegistered
		step.Host, step.ServerName = answer.Printable(diameter.OriginHost), answer.Printable(diameter.ServerName)
		steps = append(steps, step)
	}
	return json.Marshal(steps)
}
