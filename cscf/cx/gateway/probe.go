package gateway

import (
	"cmp"
	"context"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/adminquery"
)

const probeTimeout = 3 * time.Second

// probe answers adminquery.ProbeHSS with a UAR and an LIR. It sends no MAR
// or SAR: those fetch secrets, and move the user to this S-CSCF. It sends no UAR for a guessed
// IMPI, to which Open5GS would give the identity.
func (g *Gateway) probe(_ context.Context, user adminquery.Identities) ([]api.HSSProbeStep, error) {
	node, err := g.activeNode()
	if err != nil {
		return nil, err
	}
	impu, impi := user.IMPU, user.IMPI
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	var steps []api.HSSProbeStep
	var requests []*diameter.Message
	if impi = cmp.Or(impi, home.IMSI(impu)); impi != "" {
		requests = append(requests, g.route.UAR(hss.UserAuthorization{IMPI: impi, IMPU: impu}))
	}
	for _, m := range append(requests, g.route.LIR(hss.LocationInfo{IMPU: impu})) {
		began := time.Now()
		answer, err := node.Request(ctx, g.hssPeers, m)
		step := api.HSSProbeStep{Request: m.Name(), MS: float64(time.Since(began).Microseconds()) / 1000}
		if err != nil {
			step.Error = err.Error()
			_, err = g.activeNode() // a handover closes the connections
			return append(steps, step), err
		}
		result := answer.Result()
		step.Result, step.OK = result.String(), result.OK() || result == diameter.IdentityNotRegistered
		step.Host, step.ServerName = answer.Printable(diameter.OriginHost), answer.Printable(diameter.ServerName)
		steps = append(steps, step)
	}
	return steps, nil
}
