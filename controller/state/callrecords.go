package state

import (
	"slices"
	"strconv"
	"strings"
)

// CallRecordsSetting, followed by a node's name, has that node's CallRecordStatus.
const CallRecordsSetting = "cdr.node."

// CallRecordStatus is what a node publishes about the call records on its disk, so that it is
// known while the node is down.
type CallRecordStatus struct {
	KeepDays int      // 0: the node keeps neither records nor copies
	Copied   bool     // each of its records is also on one of Holders
	Holders  []string // sorted; empty if it has no records
}

// CallRecordStatus returns false for a node that has published none.
func (s *State) CallRecordStatus(node string) (status CallRecordStatus, ok bool) {
	value, _ := s.Setting(CallRecordsSetting + node)
	words := strings.Fields(value)
	if len(words) < 2 {
		return status, false
	}
	days, err := strconv.Atoi(words[0])
	return CallRecordStatus{KeepDays: days, Copied: words[1] == "copied", Holders: words[2:]}, err == nil
}

// Set returns the setting that publishes the status of a node.
func (c CallRecordStatus) Set(node string) *Set {
	words := []string{strconv.Itoa(c.KeepDays), "single"}
	if c.Copied {
		words = append([]string{words[0], "copied"}, c.Holders...)
	}
	return &Set{Name: CallRecordsSetting + node, Value: strings.Join(words, " ")}
}

// CopiedTo reports whether the given nodes together have all records of the node.
func (c CallRecordStatus) CopiedTo(nodes []string) bool {
	return c.Copied && !slices.ContainsFunc(c.Holders, func(h string) bool { return !slices.Contains(nodes, h) })
}

// CallRecordPeers lists the nodes that may keep copies of a node's call records. The list begins
// with the next name after the node's, and wraps around.
func (s *State) CallRecordPeers(node string) []string {
	var before, after []string
	for n := range s.Nodes() {
		member, _ := s.membership.Member(n.Name)
		switch status, _ := s.CallRecordStatus(n.Name); {
		case status.KeepDays == 0, n.Witness(), member.Replaced, s.Leaving(n.Name):
		case n.Name < node:
			before = append(before, n.Name)
		case n.Name > node:
			after = append(after, n.Name)
		}
	}
	return append(after, before...)
}
