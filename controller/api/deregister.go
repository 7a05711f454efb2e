package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// PathDeregister takes POST ?identity= &reregister=, and returns a Deregistration.
const PathDeregister = "/v1/user/deregister"

// Deregistration is the result of Client.Deregister.
type Deregistration struct {
	IMPI     string `json:"impi"`
	Contacts int    `json:"contacts"` // that were removed; 0: the user was not registered here
	// OutsideSCSCF is the S-CSCF of another core that has confirmed an RTR.
	OutsideSCSCF string `json:"outside_s_cscf,omitempty"`
}

// String describes the result.
func (d Deregistration) String() string {
	if d.OutsideSCSCF != "" {
		where := "at the outside S-CSCF "
		if d.Contacts > 0 {
			where = "here and " + where
		}
		return d.IMPI + " is de-registered " + where + d.OutsideSCSCF
	}
	switch d.Contacts {
	case 0:
		return d.IMPI + " was not registered"
	case 1:
		return d.IMPI + " is de-registered: 1 contact removed"
	}
	return fmt.Sprintf("%s is de-registered: %d contacts removed", d.IMPI, d.Contacts)
}

// Deregister ends all registrations of a subscriber (TS 24.229 §5.4.1.5). With reregister,
// the phones are asked to register again.
func (c *Client) Deregister(ctx context.Context, identity string, reregister bool) (Deregistration, error) {
	q := url.Values{"identity": {identity}, "reregister": {strconv.FormatBool(reregister)}}
	resp, err := c.call(ctx, http.MethodPost, PathDeregister, q, nil)
	if err != nil {
		return Deregistration{}, err
	}
	return decode[Deregistration](resp)
}
