package gateway

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

const probeTimeout = 3 * time.Second

// probeStep has the JSON of api.HSSProbeStep.
type probeStep struct {
	Request    string  `json:"request"`
	Result     string  `json:"result,omitempty"`
	OK         bool    `json:"ok"`
	Host       string  `json:"host,omitempty"`
	ServerName string  `json:"server_name,omitempty"`
	Error      string  `json:"error,omitempty"`
	MS         float64 `json:"ms"`
}

// probe answers the query "probe IMPU [IMPI]" with a UAR and an LIR. It sends no MAR
// or SAR: those fetch secrets, and move the user to this S-CSCF.
func (g *Gateway) probe(node *diameter.Node, identities string) ([]byte, error) {
	impu, impi, _ := strings.Cut(identities, " ")
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	var steps []probeStep
	for _, m := range []*diameter.Message{g.route.UAR(hss.UserAuthorization{IMPI: impi, IMPU: impu}), g.route.LIR(hss.LocationInfo{IMPU: impu})} {
		began := time.Now()
		answer, err := node.Request(ctx, g.hssPeers, m)
		step := probeStep{Request: m.Name(), MS: float64(time.Since(began).Microseconds()) / 1000}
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
