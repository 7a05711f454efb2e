package api

import "context"

// PathEmergencyNumbers is the path of GET for a list of EmergencyNumber.
const PathEmergencyNumbers = "/v1/emergency/numbers"

// EmergencyNumber is an emergency number or a help line of the dial plan.
type EmergencyNumber struct {
	Number string `json:"number"` // x stands for any digit
	// Kinds has general, police, ambulance, fire, marine, mountain, gas and poison, as they apply.
	// Else it has one of: other, for any other emergency number; help, for a help line; none, for a
	// built-in number that a setting takes off.
	Kinds  []string `json:"kinds"`
	SentAs string   `json:"sent_as,omitempty"` // the number that a trunk gets instead
	Set    bool     `json:"set"`               // by a setting; false: built in
}

// ListEmergencyNumbers lists the emergency numbers, and then the help lines.
func (c *Client) ListEmergencyNumbers(ctx context.Context) ([]EmergencyNumber, error) {
	return get[[]EmergencyNumber](ctx, c, PathEmergencyNumbers, nil)
}
