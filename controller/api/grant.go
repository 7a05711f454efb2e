package api

import (
	"context"
	"net/http"
	"net/url"
	"regexp"
	"time"
)

// Grant is somebody's access to the cluster from other machines, by one
// certificate.
type Grant struct {
	Name        string    `json:"name"`
	Role        Role      `json:"role"`
	Until       time.Time `json:"until"`       // end of the certificate
	Certificate string    `json:"certificate"` // its SHA-256, in hex
	// Suspended says that the grant allows nothing: a restore could not tell whether it had been revoked.
	Suspended bool `json:"suspended,omitempty"`
}

var (
	grantName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
	sha256Hex = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// CheckGrantee reports whether access can be given to a name.
func CheckGrantee(name string) error {
	if !grantName.MatchString(name) {
		return Errorf(Invalid, "%.70q is not a valid name for access", name).Advise("write 1 to 63 letters, digits, dots, dashes or underscores, such as alice")
	}
	return nil
}

// Check reports the first thing that makes g unfit to be stored.
func (g Grant) Check(now time.Time) error {
	if err := CheckGrantee(g.Name); err != nil {
		return err
	}
	switch {
	case !g.Role.Includes(g.Role):
		return Errorf(Invalid, "there is no role %.40q", g.Role).Advise("write viewer, operator or administrator")
	case !sha256Hex.MatchString(g.Certificate):
		return Errorf(Invalid, "the certificate of %s is not given by its SHA-256", g.Name).Advise("write 64 lower-case hex digits")
	case !g.Until.After(now):
		return Errorf(Invalid, "the access of %s would already have expired", g.Name).Advise("check the clocks of both machines")
	}
	return nil
}

// Grants returns who may work with the cluster from other machines, by name.
func (c *Client) Grants(ctx context.Context) ([]Grant, error) {
	return get[[]Grant](ctx, c, PathGrants, nil)
}

// Grant gives access, in the place of what somebody of that name had.
func (c *Client) Grant(ctx context.Context, g Grant) error {
	_, err := post[struct{}](ctx, c, http.MethodPut, PathGrants, g)
	return err
}

// Revoke ends somebody's access.
func (c *Client) Revoke(ctx context.Context, name string) error {
	resp, err := c.call(ctx, http.MethodDelete, PathGrants, url.Values{"name": {name}}, nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
