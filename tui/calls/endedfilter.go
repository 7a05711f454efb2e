package calls

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

const (
	endedAbout = "newest first; filter by full identity or Call-ID"
	trunksCall = "trunks"
)

// endedFilter selects among the ended calls.
type endedFilter struct {
	missed bool
	trunk  string
}

func (f endedFilter) title() string {
	title := "ended calls"
	if f.missed {
		title = "missed calls"
	}
	if f.trunk != "" {
		title += " of trunk " + f.trunk
	}
	return title
}

func (f endedFilter) flags() (flags string) {
	if f.missed {
		flags = " --missed"
	}
	if f.trunk != "" {
		flags += " --trunk " + view.Quote(f.trunk)
	}
	return flags
}

func (s ended) filterKeys(c *view.Context) []view.Key {
	help := "missed"
	if s.filter.missed {
		help = "all calls"
	}
	return []view.Key{
		{On: []string{"M"}, Help: help, Hint: true, Do: func() (view.Screen, []view.Ask) {
			return s.filtered(c, endedFilter{!s.filter.missed, s.filter.trunk})
		}},
		{On: []string{"T"}, Help: "next trunk", Hint: c.Status.Trunks > 0 || c.NoCluster, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Call{Name: trunksCall, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
				return c.Trunks(ctx)
			}}}
		}},
	}
}

// nextTrunk steps through the trunks, and from the last one to no filter.
func (s ended) nextTrunk(c *view.Context, a view.Answer) (view.Screen, []view.Ask) {
	trunks, _ := a.Value.([]api.Trunk)
	switch {
	case a.Err != nil:
		return s, []view.Ask{view.Say{Text: "list the trunks: " + a.Err.Error(), Bad: true}}
	case len(trunks) == 0 && s.filter.trunk == "":
		return s, []view.Ask{view.Say{Text: "there is no trunk"}}
	}
	f := endedFilter{missed: s.filter.missed}
	if i := slices.IndexFunc(trunks, func(t api.Trunk) bool { return t.Name == s.filter.trunk }) + 1; i < len(trunks) {
		f.trunk = trunks[i].Name
	}
	return s.filtered(c, f)
}

func (s ended) filtered(c *view.Context, f endedFilter) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.filter, s.list.Load, s.list.Empty = f, f.load, "No "+f.title()+"."
	s.list, asks = s.list.Reload(c)
	return s, asks
}
