// Package cx is the messages of the Cx interface (TS 29.229): the six commands, to
// and from the types of package hss. The procedures are in the packages below it.
//
// The package is pure. A result in which the HSS decides about a user maps to a
// sentinel error of package hss. Every other failure, and every malformed answer,
// maps to another error, so that it never refuses a user.
package cx

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

// Application is the application id of Cx.
const Application = 16777216

const noStateMaintained = 1 // Auth-Session-State

var common = diameter.AVPs{diameter.ApplicationAVP(Application), diameter.AuthSessionState.Uint32(noStateMaintained)}

// Route is the origin and the destination of requests. To.Host may be empty.
type Route struct{ From, To diameter.Identity }

func (r Route) request(command diameter.Command, avps ...diameter.AVP) *diameter.Message {
	all := append(make(diameter.AVPs, 0, 7+len(avps)), diameter.SessionID.Text(r.From.Host+";"+rand.Text()))
	all = append(append(all, common...), diameter.OriginHost.Text(r.From.Host), diameter.OriginRealm.Text(r.From.Realm))
	if r.To.Host != "" {
		all = append(all, diameter.DestinationHost.Text(r.To.Host))
	}
	return &diameter.Message{
		Flags: diameter.FlagRequest | diameter.FlagProxiable, Command: command, Application: Application,
		AVPs: append(append(all, diameter.DestinationRealm.Text(r.To.Realm)), avps...),
	}
}

// Answer returns the answer to a request of Cx.
func Answer(from diameter.Identity, request *diameter.Message, result diameter.Result, avps ...diameter.AVP) *diameter.Message {
	return from.Answer(request, result, slices.Concat(common, avps)...)
}

// ErrSchemeNotSupported means that the user has no secret for an authentication scheme.
var ErrSchemeNotSupported = errors.New("authentication scheme is not supported")

var decisions = []struct {
	result diameter.Result
	err    error
}{
	{diameter.Success, nil},
	{diameter.UserUnknown, hss.ErrUserUnknown},
	{diameter.IdentitiesDontMatch, hss.ErrIdentitiesDontMatch},
	{diameter.IdentityNotRegistered, hss.ErrIdentityNotRegistered},
	{diameter.AuthorizationRejected, hss.ErrAuthorizationRejected},
	{diameter.RoamingNotAllowed, hss.ErrAuthorizationRejected},
	{diameter.AuthSchemeNotSupported, ErrSchemeNotSupported},
}

// Err returns the error of an answer, nil for a success.
func Err(answer *diameter.Message) error {
	result := answer.Result()
	if result.OK() {
		return nil
	}
	for _, d := range decisions {
		if d.result == result {
			return d.err
		}
	}
	if answer.Has(diameter.ErrorMessage) {
		return fmt.Errorf("%s %s: %.200q", answer.Name(), result, answer.Text(diameter.ErrorMessage))
	}
	return fmt.Errorf("%s %s", answer.Name(), result)
}

// Result is the inverse of Err.
func Result(err error) diameter.Result {
	for _, d := range decisions {
		if errors.Is(err, d.err) {
			return d.result
		}
	}
	return diameter.UnableToComply
}

// Unavailable reports whether err is a failure, and no decision of the HSS.
func Unavailable(err error) bool { return Result(err) == diameter.UnableToComply }
