package drill

import (
	"context"
	"slices"

	"bellwether/controller/api"
)

// servesOrdinaryPhones reports whether every node knows the short user name and
// phones behind a NAT. Nodes before api.ShortNameSchema know neither, and a drill
// must not count that as a loss by failover.
func servesOrdinaryPhones(ctx context.Context, admin *api.Client) (bool, error) {
	v, err := admin.Version(ctx)
	if err != nil {
		return false, err
	}
	st, err := admin.Status(ctx)
	if err != nil {
		return false, err
	}
	return allOfSchema(v, st.Nodes), nil
}

// allOfSchema reports whether all nodes run version v, and v knows api.ShortNameSchema.
func allOfSchema(v api.Version, nodes []api.Node) bool {
	return v.Schema >= api.ShortNameSchema && !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Version != v.Version })
}
