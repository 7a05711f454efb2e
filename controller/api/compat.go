package api

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// lacksField reports whether a node has refused a request for a field that it does not know.
func lacksField(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == Invalid && strings.Contains(e.Message, "json: unknown field")
}

// fitToNode leaves out the names and details of an import if the node is of 0.2.0, and warns of it.
func (c *Client) fitToNode(ctx context.Context, all []SubscriberUpdate) (_ []SubscriberUpdate, warnings ImportWarnings) {
	first := slices.IndexFunc(all, func(u SubscriberUpdate) bool { return u.Name != "" || !u.Details.IsZero() })
	if first < 0 {
		return all, nil
	}
	// Without an IMPI, every version refuses it at once.
	if _, err := c.merge(ctx, []SubscriberUpdate{{Name: "a"}}, true, nil); !lacksField(err) {
		return all, nil
	}
	all = slices.Clone(all)
	for i := range all {
		all[i].Name, all[i].Details = "", UserDetails{}
	}
	warnings.Add("upgrade_pending", all[first].Line,
		"the node runs an earlier version, which imports no names, mailboxes, caller ids or services; import the file again after its upgrade")
	return all, warnings
}
