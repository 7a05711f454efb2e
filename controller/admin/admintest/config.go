package admintest

import (
	"context"

	"bellwether/controller/api"
)

// Configuration has one user, and plans to add whatever rooms it is given.
func (*Source) Configuration() api.ConfigSource { return configuration{} }

type configuration struct{}

func (configuration) Config(context.Context, bool) (api.Config, error) {
	return api.Config{
		Settings: []api.ConfigSetting{{Name: "dial.country", Value: "DE"}},
		Users:    []api.ConfigUser{{User: "alice", Name: "Alice", Mailbox: &api.ConfigMailbox{PIN: new(api.Secret)}}},
	}, nil
}

func (configuration) ConfigDoubts(context.Context) ([]api.ConfigDoubt, error) {
	return []api.ConfigDoubt{}, nil
}

func (configuration) PlanConfig(_ context.Context, r api.ConfigRequest) (api.ConfigPlan, error) {
	p := api.ConfigPlan{Changes: []api.ConfigChange{}}
	for _, room := range r.Config.Rooms {
		p.Changes = append(p.Changes, api.ConfigChange{Action: api.ConfigAdd, Object: "room " + room.Number})
	}
	return p, nil
}

func (c configuration) ApplyConfig(ctx context.Context, r api.ConfigRequest, _ func(api.ConfigProgress)) (api.ConfigPlan, error) {
	return c.PlanConfig(ctx, r)
}
