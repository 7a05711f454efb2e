package state

import (
	"encoding/json"
	"slices"
	"strings"
)

// WebCall is the kind of the web-call proxy.
const WebCall Kind = "webcall"

// agentGroupSetting, followed by a name, is the setting that holds an AgentGroup as JSON.
const agentGroupSetting = "webcall.group."

// The strategies by which a caller is given an agent.
const (
	LongestIdle = "longest-idle"
	RoundRobin  = "round-robin"
	Linear      = "linear" // in the order of the list
	RingAll     = "ring-all"
)

// Strategies lists the strategies, the default first.
func Strategies() []string { return []string{LongestIdle, RoundRobin, Linear, RingAll} }

// MaxAgents is the largest number of agents in a group.
const MaxAgents = 64

const maxGroupEmail = 5

// AgentGroup is a list of SIP agents that visitors of a web page may call. Its JSON
// names are stored.
type AgentGroup struct {
	Name          string   `json:"name"`
	Agents        []string `json:"agents"` // SIP URIs
	Strategy      string   `json:"strategy"`
	Presence      bool     `json:"presence"` // only agents whose presence is open are called (RFC 3856)
	Direct        bool     `json:"direct"`   // a page may also call one agent by URI
	CallsPerAgent int      `json:"calls_per_agent"`
	RingSeconds   int      `json:"ring_seconds"`    // until the next agent is tried
	WrapUpSeconds int      `json:"wrap_up_seconds"` // of an agent between two calls
	MaxQueue      int      `json:"max_queue"`       // callers; 0: no queue
	WaitSeconds   int      `json:"wait_seconds"`    // until an unanswered call is given up

	Voicemail string `json:"voicemail,omitempty"` // SIP URI that is called when no agent takes a call

	Hours      string `json:"hours,omitempty"`       // such as "mon-fri 09:00-17:00; sat 10:00-12:00"; "": all day, every day
	Timezone   string `json:"timezone,omitempty"`    // of the hours and the closed days, such as Europe/Berlin
	ClosedDays string `json:"closed_days,omitempty"` // such as "12-25, 2027-08-01..2027-08-14"

	Confirm bool     `json:"confirm,omitempty"` // an agent accepts each call by pressing 1
	Email   []string `json:"email,omitempty"`   // addresses that get the visitors' messages

	AllKeys bool `json:"all_keys,omitempty"` // a visitor's *, # and A to D reach a PBX, which may take them for a feature code
}

// NewAgentGroup returns a group with the default settings.
func NewAgentGroup(name string, agents ...string) AgentGroup {
	return AgentGroup{
		Name: name, Agents: agents, Strategy: LongestIdle,
		CallsPerAgent: 1, RingSeconds: 20, WrapUpSeconds: 1, MaxQueue: 50, WaitSeconds: 600,
	}
}

// Put returns the command that stores the group, or why the group is invalid. The
// syntax of the agents' URIs, the addresses and the opening hours is the caller's to check. internal are
// the marks of its targets.
func (g AgentGroup) Put(internal ...string) (Command, error) {
	if len(g.Name) > 64 {
		return Command{}, invalid("the group's name has %d bytes, more than 64", len(g.Name))
	}
	if err := checkName("the group's name", g.Name); err != nil {
		return Command{}, err
	}
	if !slices.Contains(Strategies(), g.Strategy) {
		return Command{}, invalid("strategy %.40q is not one of %s", g.Strategy, strings.Join(Strategies(), ", "))
	}
	for _, n := range []struct {
		name             string
		value, low, high int
	}{
		{"the number of agents", len(g.Agents), 1, MaxAgents},
		{"the number of e-mail addresses", len(g.Email), 0, maxGroupEmail},
		{"the number of calls per agent", g.CallsPerAgent, 1, 10_000},
		{"the ring time in seconds", g.RingSeconds, 1, 170},
		{"the wrap-up time in seconds", g.WrapUpSeconds, 0, 600},
		{"the length of the queue", g.MaxQueue, 0, 1000},
		{"the longest wait in seconds", g.WaitSeconds, 1, 7200},
	} {
		if n.value < n.low || n.value > n.high {
			return Command{}, invalid("%s is %d, not %d to %d", n.name, n.value, n.low, n.high)
		}
	}
	for i, agent := range g.Agents {
		if err := checkText("agent", agent, maxName); err != nil {
			return Command{}, err
		}
		if slices.Contains(g.Agents[:i], agent) {
			return Command{}, invalid("agent %s is listed twice", agent)
		}
	}
	if g.Voicemail != "" {
		if err := checkText("voicemail", g.Voicemail, maxName); err != nil {
			return Command{}, err
		}
	}
	value, err := json.Marshal(storedAgentGroup{g, internal})
	if err != nil {
		return Command{}, err
	}
	if len(value) > maxValue && len(internal) > 0 { // the limit is that of the group itself
		return g.Put(internal[1:]...)
	}
	if len(value) > maxValue {
		return Command{}, refuse(Limit, "the group takes %d bytes, more than %d; list fewer agents", len(value), maxValue)
	}
	return Command{Set: &Set{Name: agentGroupSetting + g.Name, Value: string(value)}}, nil
}

type storedAgentGroup struct {
	AgentGroup
	Internal Names `json:"internal,omitempty"`
}

// InternalAgents returns what AgentGroup.Put has stored as internal.
func (s *State) InternalAgents(group string) Names {
	var g storedAgentGroup
	value, _ := s.Setting(agentGroupSetting + group)
	_ = json.Unmarshal([]byte(value), &g) // a missing group has none
	return g.Internal
}

// HoursVersion is the first Version whose proxies keep to an agent group's opening hours.
const HoursVersion = 4

// VisitorsVersion is the first Version with AgentGroup.Confirm, AgentGroup.Email and Ban.Web.
const VisitorsVersion = 5

// AllKeysVersion is the first Version with AgentGroup.AllKeys.
const AllKeysVersion = 6

// since returns the first Version that applies s, which may be nil, and what of it needs a later one than 1.
func (s *Set) since() (version int, what string) {
	var g AgentGroup
	switch {
	case s != nil && s.Name == TrustedServersSetting && s.Value != "":
		return TrustedServersVersion, "the trust of a criterion's server"
	case s == nil || !strings.HasPrefix(s.Name, agentGroupSetting) || json.Unmarshal([]byte(s.Value), &g) != nil:
	case g.AllKeys:
		return AllKeysVersion, "an agent group with --all-keys"
	case g.Confirm || len(g.Email) > 0:
		return VisitorsVersion, "an agent group with --confirm or --email"
	case g.Hours+g.Timezone+g.ClosedDays != "":
		return HoursVersion, "an agent group with opening hours"
	}
	return 1, ""
}

// RemoveAgentGroup returns the command that removes a group.
func RemoveAgentGroup(name string) Command {
	return Command{Set: &Set{Name: agentGroupSetting + name}}
}

// AgentGroup returns the group of that name.
func (s *State) AgentGroup(name string) (g AgentGroup, ok bool) {
	value, ok := s.Setting(agentGroupSetting + name)
	return g, ok && json.Unmarshal([]byte(value), &g) == nil
}

// AgentGroups returns all groups, by name.
func (s *State) AgentGroups() []AgentGroup {
	var all []AgentGroup
	for setting := range s.Settings() {
		if name, ok := strings.CutPrefix(setting, agentGroupSetting); ok {
			if g, ok := s.AgentGroup(name); ok {
				all = append(all, g)
			}
		}
	}
	slices.SortFunc(all, func(a, b AgentGroup) int { return strings.Compare(a.Name, b.Name) })
	return all
}
