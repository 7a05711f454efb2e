package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// MinVersion is the oldest Version of a cluster whose data this program
// opens. Commands up to it need no check of the controllers.
const MinVersion = 2

// Since returns the first Version that applies c as this one does: the latest
// among its operation, the fields that it sets and the worker kind that it
// names. testdata/commands.txt lists the version of every field.
func (c *Command) Since() int {
	switch {
	case c.RaiseSchema != nil:
		return max(ShortNameVersion, c.RaiseSchema.To)
	case c.Rename != nil,
		c.PutSubscribers != nil && (c.PutSubscribers.Restore || slices.ContainsFunc(c.PutSubscribers.Subscribers, Subscriber.hasName)),
		c.PutProfile != nil && c.PutProfile.Subscriber != nil && c.PutProfile.Subscriber.hasName(),
		c.PutExternal != nil && c.PutExternal.Subscriber.hasName():
		return HolderVersion
	case c.ReplaceExternal != nil, c.RemoveExternal != nil && c.RemoveExternal.Keep,
		c.PutExternal != nil && (c.PutExternal.Take || c.PutExternal.Subscriber.hasFormer()),
		c.PutSubscribers != nil && slices.ContainsFunc(c.PutSubscribers.Subscribers, Subscriber.hasFormer),
		c.PutProfile != nil && c.PutProfile.Subscriber != nil && c.PutProfile.Subscriber.hasFormer():
		return LastingVersion
	case c.PutSubscribers != nil && slices.ContainsFunc(c.PutSubscribers.Subscribers, Subscriber.hasShortHA1):
		return ShortNameVersion
	case c.Renumber != nil, c.PutNode != nil && c.PutNode.withoutService():
		return WitnessVersion
	case c.PutMembership != nil:
		return MembershipVersion
	case c.DialPlan != nil:
		return c.DialPlan.since()
	case c.RemoveWorker != nil && c.RemoveWorker.NewHome != "":
		return RehomeVersion
	case c.PutIncident != nil:
		return IncidentVersion
	case c.SMS != nil:
		return SMSVersion
	case c.PutServices != nil, c.RemoveExternal != nil && c.RemoveExternal.Permanent:
		return ServicesVersion
	case c.Set != nil:
		version, _ := c.Set.since()
		return version
	case c.PutBan != nil && c.PutBan.Web:
		return VisitorsVersion
	case c.PutProfile != nil:
		return ProfileVersion
	case c.PutExternal != nil, c.RemoveExternal != nil, c.PutRemoteServer != nil:
		return CxVersion
	case c.PutWorker != nil:
		return kindSince(c.PutWorker.Kind)
	case c.Assign != nil:
		return kindSince(c.Assign.Kind)
	case c.Unassign != nil:
		return kindSince(c.Unassign.Kind)
	case c.SetPartner != nil, c.SetSynced != nil, c.Takeover != nil, c.Unserve != nil, c.MoveAddress != nil,
		c.SetMode != nil, c.RemoveNode != nil, c.PutAudit != nil, c.AckAlarm != nil,
		c.RemoveWorker != nil && c.RemoveWorker.Unserved:
		return 2
	}
	return 1
}

// kindSince is 1 for an unknown kind, which Validate refuses.
func kindSince(k Kind) int {
	info, _ := k.Info()
	return max(1, info.Since)
}

// CheckVersions decides whether c, which needs version need, may enter the log.
// versions holds the Version of every controller by name, and 0 for one that
// is down. The result is nil, or a refusal with the code Unsupported.
func (c *Command) CheckVersions(need int, versions map[string]int) *Error {
	var behind []string
	older, down := false, false
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		switch v := versions[name]; {
		case v <= 0:
			behind, down = append(behind, name+" is down"), true
		case v < need:
			behind, older = append(behind, fmt.Sprintf("%s has schema %d", name, v)), true
		}
	}
	if len(behind) == 0 {
		return nil
	}
	what := fmt.Sprintf("the command %q", c.op())
	if c.PutWorker != nil {
		what = fmt.Sprintf("worker %s of kind %s", c.PutWorker.ID, c.PutWorker.Kind)
	}
	if _, setting := c.Set.since(); setting != "" {
		what = setting
	}
	var advice []string
	if older {
		advice = append(advice, "install the new version on every node and run 'bellwether cluster upgrade'")
	}
	if down {
		advice = append(advice, "start a controller that is down, or remove it with 'bellwether controller remove'")
	}
	return refuse(Unsupported, "%s needs schema %d on every controller, but %s; %s",
		what, need, strings.Join(behind, " and "), strings.Join(advice, "; "))
}
