package cli

import (
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

// usim gets the keys of a USIM from standard input or the terminal.
func (a *app) usim(ctx context.Context, from secretFlags, impi string) (*api.AKA, error) {
	u := provisioning.USIM{AMF: from.amf}
	if from.akaIn {
		text, err := readSecret(a.in)
		if err != nil {
			return nil, err
		}
		if u, err = provisioning.ParseUSIM(text); err != nil {
			return nil, err
		}
		u.AMF = from.amf
		return u.Keys(impi)
	}
	tty, ok := a.terminal()
	if !ok {
		return nil, usagef("there is no terminal to ask for K and OPc at; give --aka-stdin")
	}
	answers, err := a.prompt(ctx, tty, "K of the USIM of "+clean(impi)+", 32 hex digits: ")
	if err != nil {
		return nil, err
	}
	u.K = strings.TrimSpace(answers[0])
	if _, ok := provisioning.Key(u.K); !ok {
		return u.Keys(impi) // nobody should type OPc for what is refused anyway
	}
	if answers, err = a.prompt(ctx, tty, "OPc, or OP= and the operator's OP: "); err != nil {
		return nil, err
	}
	u.OPc, u.OP = provisioning.OPcOrOP(answers[0])
	return u.Keys(impi)
}
