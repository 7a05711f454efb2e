package app

import (
	"context"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	callpages "bellwether/tui/calls"
	"bellwether/tui/cluster"
	"bellwether/tui/criteria"
	"bellwether/tui/hss"
	"bellwether/tui/journal"
	"bellwether/tui/people"
	"bellwether/tui/policy"
	"bellwether/tui/rehearsal"
	"bellwether/tui/ringtrust"
	"bellwether/tui/router"
	"bellwether/tui/texts"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
	"bellwether/tui/webcalls"
)

// CommandLine is what the palette knows of the program's command line, whose grammar it
// has: commands with a screen open that, the others are answered with how to run them.
type CommandLine struct {
	Commands []Command
	// Refuse says what is wrong with a line that is no command, and what was probably
	// meant. nil: nobody can say.
	Refuse func(words []string) string
}

// Command is one command of the command line.
type Command struct {
	Words string   // such as "worker show"
	Takes string   // such as "ID"; empty: nothing
	Does  string   // in a few words
	Flags []string // such as "--json" and "-w"
}

// isFlag reports whether a word is a flag of any command. A Call-ID may look like one.
func (l CommandLine) isFlag(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return slices.ContainsFunc(l.Commands, func(c Command) bool { return slices.Contains(c.Flags, name) })
}

// act is an ask of the app's own.
type act func(*Model) tea.Cmd

// pressed opens a page, and there a dialog by its key, with some text in its first field.
func pressed(page view.Ask, key string) func(text string) view.Ask {
	return func(text string) view.Ask {
		return act(func(m *Model) tea.Cmd {
			cmds := []tea.Cmd{m.do(m.top().id, page), m.key(tea.KeyPressMsg{Code: []rune(key)[0], Text: key})}
			if text != "" {
				cmds = append(cmds, m.paste(text))
			}
			return tea.Batch(cmds...)
		})
	}
}

// searched opens a page with only the rows that contain the first word of a text.
func searched(page view.Ask) func(text string) view.Ask {
	return func(text string) view.Ask {
		text, _, _ = strings.Cut(text, " ")
		return act(func(m *Model) tea.Cmd {
			return tea.Batch(pressed(page, "/")("").(act)(m), m.key(tea.KeyPressMsg{Code: tea.KeyEscape}), // what was searched there before
				m.key(tea.KeyPressMsg{Code: '/', Text: "/"}), m.paste(text), m.key(tea.KeyPressMsg{Code: tea.KeyEnter}))
		})
	}
}

// commands are all that have a screen, in the order in which they are offered.
func commands(c *view.Context) []view.Command {
	if c.NoCluster && c.Status.Ring == nil {
		return slices.Concat(ringCommands(), ringtrust.Commands(c), voicemail.Commands(c), frameCommands("PN"))
	}
	var workers, nodes, voters, alarms []string
	for _, w := range c.Status.Workers {
		workers = append(workers, w.ID)
	}
	for _, n := range c.Status.Nodes {
		nodes = append(nodes, n.Name)
		if n.Votes {
			voters = append(voters, n.Name)
		}
	}
	for _, a := range c.Status.Alarms {
		alarms = append(alarms, a.Key)
	}
	plan := func(kind, takes string, names []string) view.Command {
		return view.Command{Words: kind, Takes: takes, Names: names, Role: api.Operator, With: func(name string) view.Ask {
			return view.Plan{Request: api.PlanRequest{Kind: kind, Target: name}}
		}}
	}
	user := func(name string) view.Ask { return view.Open{Screen: people.NewUser(name, ladder)} }
	remove := func(name string) view.Ask { return view.Open{Screen: people.Remove(name), Modal: true} }
	alarm := func(key string) view.Ask {
		if i := slices.IndexFunc(c.Status.Alarms, func(a api.Alarm) bool { return a.Key == key }); i >= 0 {
			return view.Open{Screen: journal.NewAlarm(c.Status.Alarms[i])}
		}
		return view.Say{Text: "there is no alarm " + key + " now", Bad: true}
	}
	subscribers, settings, bans := view.Go{Page: "subscribers"}, view.Go{Page: "settings"}, view.Open{Screen: policy.NewBans()}
	missed := view.Open{Screen: webcalls.NewMissed()}
	agentGroups := view.Open{Screen: webcalls.New(ladder).AtGroups()}
	peers := view.Open{Screen: hss.New()}
	sms := func(user string) view.Ask { return view.Open{Screen: texts.New(user)} }
	ifcs := view.Open{Screen: criteria.New(api.IFCOwner{})}
	out := []view.Command{
		{Words: "status", Also: "overview", Ask: view.Go{Page: "overview"}},
		{Words: "find", Takes: "USER", Does: "Find a user: the registration, or why there is none", With: user, Find: registered},
		{Words: "user list", Ask: view.Go{Page: "users"}},
		{Words: "user show", Takes: "IDENTITY", With: user, Find: registered},
		{Words: "call list", Ask: view.Go{Page: "calls"}},
		{Words: "call failures", Ask: view.Open{Screen: callpages.NewFailed()}},
		{Words: "cdr list", Ask: pressed(view.Go{Page: "calls"}, "e")("")},
		{Words: "call failures", Ask: view.Open{Screen: callpages.NewFailed()}},
		{Words: "router", Ask: view.Go{Page: router.New().Title()}},
		{Words: "worker list", Ask: view.Go{Page: "workers"}},
		{Words: "worker show", Takes: "ID", Names: workers, With: func(id string) view.Ask { return view.Open{Screen: cluster.NewPair(id)} }},
		plan(api.WorkerFailover, "ID", workers), plan(api.WorkerGiveback, "ID", workers), plan(api.WorkerDrain, "ID", workers), plan(api.WorkerPause, "ID", workers),
		plan(api.WorkerResume, "ID", workers), plan(api.WorkerRemove, "ID", workers), plan(api.WorkerServeAlone, "ID", workers),
		{Words: "node list", Ask: view.Go{Page: "nodes"}},
		plan(api.NodeFailover, "NAME", nodes), plan(api.NodeGiveback, "NAME", nodes),
		plan(api.NodeDrain, "NAME", nodes), plan(api.NodeResume, "NAME", nodes), plan(api.NodeRemove, "NAME", nodes), plan(api.NodeReplace, "NAME", nodes),
		{Words: "cluster token", Takes: "NODE", Does: "Add a node: create its join token", Role: api.Administrator, Ask: cluster.AddNode(""), With: cluster.AddNode},
		{Words: api.Recover, Role: api.Administrator, Ask: view.Plan{Request: api.PlanRequest{Kind: api.Recover}}},
		{Words: api.ClusterTakeover, Role: api.Administrator, Ask: view.Plan{Request: api.PlanRequest{Kind: api.ClusterTakeover}}},
		{Words: "controller list", Ask: view.Go{Page: "nodes"}},
		plan(api.ControllerTransfer, "NAME", voters), plan(api.ControllerRemove, "NAME", voters),
		{Words: "router", Ask: view.Go{Page: "router"}},
		{Words: "alarm list", Ask: view.Go{Page: "alarms"}},
		{Words: "alarm ack", Takes: "KEY", Names: alarms, With: alarm}, {Words: "alarm unack", Takes: "KEY", Names: alarms, With: alarm},
		{Words: "incident list", Ask: view.Open{Screen: journal.NewIncidents()}},
		{Words: "audit", Also: "events", Ask: view.Go{Page: "events"}},
		{Words: "subscriber list", Ask: subscribers},
		{Words: "subscriber show", Takes: "IMPI", With: user, Find: provisioned},
		{Words: "subscriber add", Takes: "IMPI", Role: api.Administrator, Ask: pressed(subscribers, "a")(""), With: pressed(subscribers, "a")},
		{Words: "user add", Takes: "NUMBER", Role: api.Administrator, Ask: pressed(subscribers, "a")(""), With: pressed(subscribers, "a")},
		{Words: "user set", Takes: "USER", Role: api.Administrator, Ask: subscribers, With: searched(subscribers), Find: provisioned},
		{Words: "user remove", Takes: "USER", Role: api.Administrator, Find: provisioned, With: remove},
		{Words: "subscriber password", Takes: "IMPI", Role: api.Administrator, Ask: subscribers, With: searched(subscribers), Find: provisioned},
		{Words: "subscriber remove", Takes: "IMPI", Role: api.Administrator, Find: provisioned, With: remove},
		{Words: "ban list", Ask: bans},
		{Words: "ban add", Takes: "ADDRESS", Role: api.Operator, Ask: pressed(bans, "b")(""), With: pressed(bans, "b")},
		{Words: "ban add --allow", Takes: "ADDRESS", Does: "Never limit nor ban an address or a network", Role: api.Operator, Ask: pressed(bans, "a")(""), With: pressed(bans, "a")},
		{Words: "ban remove", Takes: "ADDRESS", Role: api.Operator, Ask: bans, With: searched(bans)},
		{Words: "webcall status", Ask: view.Go{Page: "web calls"}},
		{Words: "webcall hangup", Takes: "CALL-ID", Role: api.Operator, Ask: view.Go{Page: "web calls"}, With: webcalls.HangUp},
		{Words: "webcall ban", Takes: "CALL-ID|ID", Role: api.Operator, Ask: view.Go{Page: "web calls"}, With: webcalls.Ban},
		{Words: "webcall missed list", Role: api.Operator, Ask: missed},
		{Words: "webcall missed show", Takes: "ID", Role: api.Operator, Ask: missed, With: webcalls.ShowMissed, Find: webcalls.MissedIDs},
		{Words: "webcall missed done", Takes: "ID", Role: api.Operator, Ask: missed, With: webcalls.MarkMissed, Find: webcalls.MissedIDs},
		{Words: "webcall check", Role: api.Administrator, Ask: webcalls.Check()},
		{Words: "call hangup", Takes: "CALL-ID", Role: api.Operator, Ask: view.Go{Page: "calls"}, With: callpages.HangUp},
		{Words: "call hangup --force", Takes: "CALL-ID", Does: "End an emergency call", Role: api.Operator, With: callpages.HangUpEmergency},
		{Words: "call hangup --user", Takes: "USER", Does: "End all calls of a user", Role: api.Operator, With: callpages.HangUpUser, Find: provisioned},
		{Words: "call hangup --trunk", Takes: "NAME", Does: "End all calls over a trunk", Role: api.Operator, With: callpages.HangUpTrunk},
		{Words: "user deregister", Takes: "USER", Role: api.Operator, With: people.Deregister, Find: registered},
		{Words: "sms cancel", Takes: "ID", Role: api.Operator, Ask: sms(""), With: texts.Cancel},
		{Words: "sms list", Ask: sms("")},
		{Words: "sms list --user", Takes: "USER", Does: "List the short messages of a user", With: sms, Find: provisioned},
		{Words: "sms send", Takes: "TO", Role: api.Operator, Ask: pressed(sms(""), "a")(""), With: pressed(sms(""), "a")},
		{Words: "hss peers", Also: "diameter", Ask: peers},
		{Words: "hss probe", Takes: "IDENTITY", Ask: pressed(peers, "p")(""), With: pressed(peers, "p")},
		{Words: "hss replace", Takes: "OLD", Role: api.Administrator, Ask: pressed(peers, "s")(""), With: pressed(peers, "s")},
		{Words: "ifc list", Ask: ifcs},
		{Words: "ifc show", Takes: "PRIORITY", Ask: ifcs, With: searched(ifcs)},
		{Words: "ifc add", Role: api.Administrator, Ask: pressed(ifcs, "a")("")},
		{Words: "ifc remove", Takes: "PRIORITY", Role: api.Administrator, Ask: ifcs, With: searched(ifcs)},
		{Words: "ifc check", Ask: pressed(ifcs, "c")("")},
		{Words: "settings list", Ask: settings},
		{Words: "config export", Role: api.Administrator, Ask: view.Open{Screen: policy.NewConfig()}},
		{Words: "settings set", Takes: "NAME", Ask: settings, With: searched(settings), Find: adjustable},
		{Words: "cluster method", Takes: "KIND", Ask: settings, With: searched(settings), Find: kinds},
		{Words: "cluster srv", Also: "dns", Ask: view.Open{Screen: cluster.DNS{}}},
		{Words: "settings confirm", Takes: "NAME", Ask: settings, With: searched(settings), Find: adjustable},
		{Words: "settings rollback", Takes: "NAME", Ask: settings, With: searched(settings), Find: adjustable},
	}
	if c.NoFiles == "" {
		out = append(out, view.Command{Words: "subscriber import", Takes: "FILE.csv", Role: api.Administrator, Ask: pressed(subscribers, "i")(""), With: pressed(subscribers, "i")})
		out = append(out, view.Command{Words: "subscriber export", Ask: pressed(subscribers, "x")("")}, routeImportCommand())
		out = append(out, view.Command{Words: "ifc import", Takes: "FILE", Role: api.Administrator, Ask: pressed(ifcs, "i")(""), With: pressed(ifcs, "i")},
			view.Command{Words: "ifc export", Ask: pressed(ifcs, "x")("")})
	}
	if c.Drill != nil {
		out = append(out, view.Command{Words: "drill", Role: rehearsal.Needs, Ask: view.Open{Screen: rehearsal.New(), Modal: true}})
	}
	webGroups := []view.Command{ // after the ring groups, which "group list" means
		{Words: "webcall group list", Ask: agentGroups},
		{Words: "webcall group show", Takes: "NAME", Ask: agentGroups, With: searched(agentGroups), Find: agentGroupNames},
		{Words: "webcall group add", Takes: "NAME", Role: api.Administrator, Ask: pressed(agentGroups, "a")(""), With: pressed(agentGroups, "a")},
		{Words: "webcall group set", Takes: "NAME", Role: api.Administrator, Ask: agentGroups, With: searched(agentGroups), Find: agentGroupNames},
		{Words: "webcall group remove", Takes: "NAME", Role: api.Administrator, Ask: agentGroups, With: webcalls.RemoveGroup, Find: agentGroupNames},
	}
	if out = slices.Concat(out, dialPlanCommands(), serviceCommands(), webGroups, ringCommands(), ringtrust.Commands(c), voicemail.Commands(c)); c.NoCluster {
		return pnCommands(out)
	}
	return append(out, frameCommands("cluster")...)
}

// frameCommands are those of the UI itself, at a cluster or a PN.
func frameCommands(at string) []view.Command {
	return []view.Command{
		{Words: "help", Also: "keys", Does: "List the keys of this page", Ask: act((*Model).help)},
		{Words: "quit", Also: "exit", Does: "Quit the UI; the " + at + " keeps running", Ask: act((*Model).quit)},
	}
}

// enough is how many names are offered.
const enough = 20

// registered are the public identities of those who are registered. They are named as
// on the command line, without their scheme.
func registered(ctx context.Context, c *api.Client, text string) ([]string, error) {
	page, err := c.Users(ctx, api.UserQuery{Match: text, Limit: enough})
	var names []string
	for _, u := range page.Users {
		names = append(names, u.Identity[strings.Index(u.Identity, ":")+1:])
	}
	return names, err
}

func provisioned(ctx context.Context, c *api.Client, text string) ([]string, error) {
	page, err := c.Subscribers(ctx, api.SubscriberQuery{Match: text, Limit: enough})
	var names []string
	for _, s := range page.Subscribers {
		names = append(names, s.IMPI)
	}
	return names, err
}

func adjustable(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	all, err := c.Settings(ctx)
	var names []string
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names, err
}

func agentGroupNames(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	groups, err := c.AgentGroups(ctx)
	var names []string
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names, err
}

// kinds are those of workers for which the node has a routing method.
func kinds(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	names, err := adjustable(ctx, c, "")
	var out []string
	for _, name := range names {
		if kind, ok := strings.CutPrefix(name, "routing."); ok {
			out = append(out, kind)
		}
	}
	return out, err
}

// ladder shows the messages of a call, or the calls of a user.
func ladder(q api.TraceQuery) view.Ask {
	if q.User != "" {
		return view.Open{Screen: callpages.NewUser(q.User)}
	}
	return view.Open{Screen: callpages.NewTrace(q.CallID)}
}
