package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"bellwether/controller/api"
)

// planNeeds lists the plans that an operator may run; others take an
// administrator.
var planNeeds = map[string]api.Role{
	api.WorkerFailover: api.Operator, api.WorkerGiveback: api.Operator,
	api.WorkerDrain: api.Operator, api.WorkerResume: api.Operator, api.WorkerPause: api.Operator,
	api.NodeFailover: api.Operator, api.NodeGiveback: api.Operator,
	api.NodeDrain: api.Operator, api.NodeResume: api.Operator, api.ControllerTransfer: api.Operator,
}

func planNeed(kind string) api.Role {
	if need, ok := planNeeds[kind]; ok {
		return need
	}
	return api.Administrator
}

// maxWho bounds the name of who asks, in bytes.
const maxWho = 64

type callerKey struct{}

// caller is who is at the other end of a connection, or speaks through it.
type caller struct {
	who  string
	role api.Role
	// vouches is true of a program that may say for whom it speaks, and is believed.
	vouches bool
}

// WithCaller returns a context for requests of somebody who may do what a role may.
func WithCaller(ctx context.Context, who string, role api.Role) context.Context {
	return context.WithValue(ctx, callerKey{}, caller{who: who, role: role})
}

// Caller is who sends a request: the name of the user of a unix socket, as the
// kernel knows it (unix(7), SO_PEERCRED), or "uid N" for one without a name; the
// name in a certificate; or for whom one of these speaks. "" where it is not known.
func Caller(ctx context.Context) string {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c.who
}

// Role is what the one who sends a request may do; "": nothing.
func Role(ctx context.Context) api.Role {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c.role
}

// speaksFor is what c is when it speaks for somebody: whoever that is may do no
// more than c, and only the node's own programs are believed the name alone.
func (c caller) speaksFor(h http.Header) (caller, error) {
	if roles, ok := h[api.HeaderRole]; ok {
		role := api.Role(strings.Join(roles, ","))
		if !role.Includes(role) {
			return c, api.Errorf(api.Invalid, "there is no role %.40q", role).Advise(fmt.Sprintf("write one of %v", api.Roles))
		}
		if c.role.Includes(role) {
			c.role = role
		}
	}
	who := strings.Join(h[api.HeaderWho], ",")
	if who == "" {
		return c, nil
	}
	if len(who) > maxWho || !utf8.ValidString(who) || strings.TrimSpace(who) != who || strings.ContainsFunc(who, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return c, api.Errorf(api.Invalid, "%.40q is not a valid name", who).Advise(fmt.Sprintf("write at most %d bytes of plain text", maxWho))
	}
	if c.vouches {
		c.who = who
	} else if c.who != who {
		c.who = c.who + " for " + who
	}
	c.vouches = false
	return c, nil
}

// admit returns the request as that of who is behind it, if that one may do what
// needs a role.
func admit(r *http.Request, need api.Role) (*http.Request, error) {
	c, _ := r.Context().Value(callerKey{}).(caller)
	c, err := c.speaksFor(r.Header)
	if err != nil {
		return nil, err
	}
	r = r.WithContext(context.WithValue(r.Context(), callerKey{}, c))
	return r, permit(r, need)
}

// permit refuses who may not do what needs a role.
func permit(r *http.Request, need api.Role) error {
	has := Role(r.Context())
	if has.Includes(need) {
		return nil
	}
	if has == "" {
		return api.Errorf(api.Forbidden, "you have no access to this cluster, or it has expired or been revoked").Advise("ask an administrator to run: bellwether access grant")
	}
	return api.Errorf(api.Forbidden, "this requires the role %s, and yours is %s", need, has).Advise("ask a user who has that role")
}
