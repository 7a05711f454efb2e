package state

import (
	"encoding/json"
	"iter"
	"strings"
)

// Trial is a value of a setting that goes back to the one before it at a time,
// unless somebody confirms it. The leader takes it back; this package only keeps it.
//
// It is kept as a setting of its own, by commands that every version knows: nodes
// of an earlier version apply them alike, and pass them on in their snapshots.
type Trial struct {
	Value string `json:"value"` // that is tried; "" is the default
	Old   string `json:"old"`   // that it goes back to; "" is the default
	Until int64  `json:"until"` // Unix ms, by the clock of who leads
	By    string `json:"by"`
}

const trialSetting = "trial."

// PutTrial notes a trial of a setting. It does not change the setting.
func PutTrial(setting string, t Trial) (Command, error) {
	b, err := json.Marshal(t)
	if err != nil {
		return Command{}, err
	}
	return Command{Set: &Set{Name: trialSetting + setting, Value: string(b)}}, nil
}

// EndTrial forgets the trial of a setting, which stays as it is.
func EndTrial(setting string) Command { return Command{Set: &Set{Name: trialSetting + setting}} }

// Trials goes through the trials by setting. One that stands no more (see Trial)
// or cannot be read is among them.
func (s *State) Trials() iter.Seq2[string, Trial] {
	return func(yield func(string, Trial) bool) {
		for k, v := range entriesUnder(s.settings, trialSetting) {
			var t Trial
			if json.Unmarshal([]byte(v), &t) != nil {
				t = Trial{}
			}
			if !yield(strings.TrimPrefix(k, trialSetting), t) {
				return
			}
		}
	}
}

// Trial returns the trial of a setting while that has the value which is tried.
func (s *State) Trial(setting string) (Trial, bool) {
	v, ok := s.Setting(trialSetting + setting)
	var t Trial
	if !ok || json.Unmarshal([]byte(v), &t) != nil {
		return Trial{}, false
	}
	now, _ := s.Setting(setting)
	return t, now == t.Value && t.Until > 0
}
