package people

import (
	"context"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// users is a loader of those who are registered; of a worker only its users.
func users(worker string) func(context.Context, *api.Client, view.Part) (view.Page[api.Registration], error) {
	return func(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.Registration], error) {
		page, err := c.Users(ctx, api.UserQuery{Match: p.Match, Worker: worker, Sort: p.Sort, After: p.After, Before: p.Before, Limit: p.Limit})
		return view.Page[api.Registration]{Rows: page.Users, Prev: page.Prev, Next: page.Next}, err
	}
}

func subscribers(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.Subscriber], error) {
	page, err := c.Subscribers(ctx, api.SubscriberQuery{Match: p.Match, Sort: p.Sort, After: p.After, Before: p.Before, Limit: p.Limit})
	return view.Page[api.Subscriber]{Rows: page.Subscribers, Prev: page.Prev, Next: page.Next}, err
}

// Most that is asked for of one user's calls.
const (
	mostIdentities = 8
	mostCalls      = 20 // of each identity
)

// callsOf are the newest calls in progress of somebody who has some identities.
func callsOf(ctx context.Context, c *api.Client, identities []string) ([]api.Call, error) {
	var all []api.Call
	for _, id := range identities[:min(len(identities), mostIdentities)] {
		list, err := c.Calls(ctx, api.CallQuery{Match: userPart(id), Sort: "-started", Limit: mostCalls})
		if err != nil {
			return nil, err
		}
		for _, k := range list.Calls {
			own := among(identities, k.From) || among(identities, k.To)
			if own && !slices.ContainsFunc(all, func(have api.Call) bool { return have.CallID == k.CallID }) {
				all = append(all, k)
			}
		}
	}
	return all, nil
}

// userPart is what all spellings of an identity contain, such as ":alice@".
func userPart(id string) string {
	_, rest, _ := strings.Cut(id, ":")
	return ":" + strings.SplitAfter(rest, "@")[0]
}

// among reports whether a party of a call is one of some identities. A phone may write
// a service address in place of the home domain.
func among(identities []string, party string) bool {
	return slices.ContainsFunc(identities, func(id string) bool {
		_, domain, _ := strings.Cut(id, "@")
		user, host, _ := strings.Cut(view.ShortIdentity(party, domain), "@")
		host, _, _ = strings.Cut(host, ":")
		return strings.EqualFold(user, view.ShortIdentity(id, domain)) && (host == "" || domain == "" || strings.EqualFold(host, domain))
	})
}
