package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Settings that this package knows the values of.
const (
	// GivebackSetting says who gives a group back to its home: "auto", the
	// default, or "manual".
	GivebackSetting = "ha.giveback"
	// TakeoversSetting is how many automatic takeovers of a group there may be
	// in an hour, 1 to 1000; the default is DefaultTakeovers.
	TakeoversSetting = "ha.takeovers_per_hour"
	// FillSetting is how many users a worker may be given in a second while it
	// has fewer than the others, 1 to 1,000,000. Without it there is no limit.
	FillSetting = "ha.fill_per_second"
	// DrainSetting is how many users of drained workers are moved elsewhere in a
	// second, as they register, of each kind, 1 to 1,000,000. Without it there is
	// no limit.
	DrainSetting = "ha.drain_per_second"
	// RebalanceSetting is how many users are moved in a second, as they register,
	// from workers to one that has more than a tenth fewer, of each kind, 1 to
	// 1,000,000. Without it none is.
	RebalanceSetting = "ha.rebalance_per_second"
	// PlacementSetting is the policy that chooses a new user's P- and S-CSCF.
	PlacementSetting = "ha.placement"
)

// The values of PlacementSetting.
const (
	PlaceByMinUser = "min-user" // the workers with the fewest users; the default
	PlaceByArrival = "arrival"  // those of the node where the REGISTER arrives, unless they have far more
)

// DefaultTakeovers is the value of TakeoversSetting where it is not set.
const DefaultTakeovers = 6

// NATExpiresSetting is the longest registration, in seconds, of a phone that is reached only over
// a connection of its own; 0: no limit.
const (
	NATExpiresSetting = "registration.nat_expires"
	DefaultNATExpires = 120
)

// Values are those that a setting may have.
type Values struct {
	Words     []string // it is one of them; nil: it is a number
	Low, High int      // of the number
}

var settingValues = map[string]Values{
	GivebackSetting:   {Words: []string{"auto", "manual"}},
	PlacementSetting:  {Words: []string{PlaceByMinUser, PlaceByArrival}},
	TakeoversSetting:  {Low: 1, High: 1000},
	FillSetting:       {Low: 1, High: 1_000_000},
	DrainSetting:      {Low: 1, High: 1_000_000},
	SpreadSetting:     {Low: 0, High: 1_000_000},
	RebalanceSetting:  {Low: 1, High: 1_000_000},
	ClassSetting:      {Words: Classes},
	BurstSetting:      {Low: 0, High: 1_000_000},
	MaxCallsSetting:   {Low: 0, High: maxCallLimit},
	MaxMinutesSetting: {Low: 0, High: maxCallLimit},

	NATExpiresSetting: {Low: 0, High: 86400},
	MediaDSCPSetting:  {Low: 0, High: 63},
	MediaRelaySetting: {Words: []string{RelayNAT, RelayAlways, RelayNever}},
	MediaSRTPSetting:  {Words: []string{SRTPEndToEnd, SRTPOptional, SRTPWithTLS}},

	MethodSetting + string(PCSCF): {Words: []string{MethodOne, MethodTwo}},
	MethodSetting + string(ICSCF): {Words: []string{MethodOne, MethodTwo}},
	MethodSetting + string(SCSCF): {Words: []string{MethodOne, MethodTwo}},
}

// SettingValues are those that a setting may have, beside none; false: any text.
func SettingValues(name string) (Values, bool) {
	v, ok := settingValues[name]
	return v, ok
}

func (v Values) check(text string) error {
	if len(v.Words) > 0 {
		if !slices.Contains(v.Words, text) {
			return fmt.Errorf("%.40q is not %s", text, strings.Join(v.Words, " or "))
		}
		return nil
	}
	if n, err := strconv.Atoi(text); err != nil || n < v.Low || n > v.High {
		return fmt.Errorf("%.40q is not a number from %d to %d", text, v.Low, v.High)
	}
	return nil
}

// Number is the value of a numeric setting, or otherwise if it is not set.
func (s *State) Number(name string, otherwise int) int {
	if v, ok := s.Setting(name); ok {
		if n, err := strconv.Atoi(v); err == nil {
			return n
		}
	}
	return otherwise
}
