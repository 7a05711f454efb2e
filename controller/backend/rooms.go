package backend

import (
	"context"
	"fmt"

	"bellwether/controller/state"
)

// commitDialPlan also gives a conference room the voicemail workers that mix it.
func (s *Backend) commitDialPlan(ctx context.Context, c state.Command) error {
	err := s.commit(ctx, c)
	if d := c.DialPlan; err != nil || d == nil || d.PutExtension == nil || d.PutExtension.Room == nil {
		return err
	}
	if _, err := s.ensureVoicemailWorkers(ctx); err != nil {
		return fmt.Errorf("add voicemail workers for the room: %w", err)
	}
	return nil
}
