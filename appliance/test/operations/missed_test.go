//go:build integration || soak

package operations

import (
	"errors"
	"fmt"

	"bellwether/appliance/lab/visitor"
	"bellwether/controller/api"
)

// takeWebMessages has a web-call proxy take two messages, marks the first, and removes the proxy.
func (o *office) takeWebMessages() {
	ctx, n1 := o.t.Context(), o.Nodes[0]
	o.do("worker add w1 --kind webcall --node n1 --yes")
	o.do("webcall group add sales --agent bob@" + domain)
	v := visitor.Visitor{URL: fmt.Sprintf("ws://%s:8080/ws", n1.Address), Group: "sales"}
	for _, text := range []string{"first", "second"} {
		o.await(func() error { return v.Leave(ctx, visitor.Message{ID: "message-" + text, Text: text}) })
	}
	page, err := n1.Admin.MissedCalls(ctx, api.MissedCallQuery{})
	o.must(err)
	o.do("webcall missed done " + page.Calls[1].ID)
	o.do("worker drain w1 --force --yes")
	o.do("worker remove w1 --force --yes")
}

func (o *office) checkWebMessages() error {
	for _, n := range o.running() {
		page, err := n.Admin.MissedCalls(o.t.Context(), api.MissedCallQuery{All: true})
		if c := page.Calls; len(c) != 2 || page.Silent > 0 || c[0].Text != "second" || c[0].Done || !c[1].Done {
			return errors.Join(fmt.Errorf("%s lists %+v", n.Name, page), err)
		}
	}
	return nil
}
