package pnadmin

import (
	"context"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

func (s *Source) conflictAlarms() (all []api.Alarm) {
	for _, c := range s.pn.Directory.Conflicts() {
		all = append(all, alarm.EditConflict.Alarm(c.ID, s.cfg.Self, fmt.Sprintf("%s was changed on both sides of a cut: %s is in force, and not %s", c.What, c.InForce, c.Other)))
	}
	return all[:min(len(all), maxConflicts)]
}

// nameAlarms reports a name that this PN has in common with one that it precedes.
func (s *Source) nameAlarms() []api.Alarm {
	names := s.pn.Directory.Names()
	for pn, name := range names {
		if name != "" && name == names[s.cfg.Self] && pn > s.cfg.Self {
			return []api.Alarm{alarm.DuplicateName.Alarm(name, s.cfg.Self, "two PNs are both named "+name)}
		}
	}
	return nil
}

// maxConflicts is how many a PN lists at a time.
const maxConflicts = 100

// settle follows the acknowledgement of an alarm: that of a conflict keeps the value in force, for all PNs.
func (s *Source) settle(ctx context.Context, key string) error {
	code, _, _ := strings.Cut(key, "@")
	id, isConflict := strings.CutPrefix(code, alarm.EditConflict.Code+":")
	if !isConflict {
		return nil
	}
	return unavailable(s.pn.Directory.Settle(ctx, id))
}
