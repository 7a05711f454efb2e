package drill

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
)

// The lines that a drill writes to its guard. Each is written before what it
// tells of is done, but home and over, which follow it.
const (
	wordSubscriber = "subscriber" // an IMPI that is stored
	wordAway       = "away"       // a worker whose group is switched
	wordHome       = "home"       // one whose group is back
	wordOver       = "over"       // the drill cleans up by itself
)

// lastWithin is how long the last plan of a drill that was killed may take.
const lastWithin = 2 * time.Second

// maxGuarded bounds what a guard remembers.
const maxGuarded = 2000

// Guard cleans up behind a drill in another process that ends without having
// done so, killed for example: it reads what that process writes to it, and when
// it ends without a last word, gives back the groups that were switched and
// removes the synthetic subscribers. It returns at once if there is nothing to do.
func Guard(ctx context.Context, admin *api.Client, in io.Reader) error {
	left, err := follow(in)
	if err != nil {
		return fmt.Errorf("guard the drill: %w", err)
	}
	if len(left.away)+len(left.subscribers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	if len(left.away) > 0 {
		select { // what was asked for last may be on its way
		case <-ctx.Done():
		case <-time.After(lastWithin):
		}
	}
	d := &drill{Options: Options{Admin: admin}}
	var errs []error
	for _, w := range left.away {
		errs = append(errs, d.giveBack(ctx, w))
	}
	return errors.Join(append(errs, removeAll(ctx, admin, left.subscribers))...)
}

// leftover is what a drill has to undo.
type leftover struct {
	subscribers []string // IMPIs
	away        []string // workers
}

// follow reads what a drill tells until it ends, and returns what it left.
func follow(in io.Reader) (l leftover, err error) {
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		word, what, _ := strings.Cut(lines.Text(), " ")
		switch {
		case word == wordOver:
			return leftover{}, nil
		case word == wordSubscriber && len(l.subscribers) < maxGuarded:
			l.subscribers = append(l.subscribers, what)
		case word == wordAway && len(l.away) < maxGuarded && !slices.Contains(l.away, what):
			l.away = append(l.away, what)
		case word == wordHome:
			l.away = slices.DeleteFunc(l.away, func(w string) bool { return w == what })
		}
	}
	return l, lines.Err()
}

// tell tells the guard, if there is one. One that is gone cannot help that.
func (d *drill) tell(word string, what ...string) {
	if d.Guarded == nil {
		return
	}
	var b strings.Builder
	for _, w := range what {
		fmt.Fprintf(&b, "%s %s\n", word, w)
	}
	if len(what) == 0 {
		b.WriteString(word + "\n")
	}
	_, _ = io.WriteString(d.Guarded, b.String())
}

// removeAll takes subscribers away, with whom their calls end.
func removeAll(ctx context.Context, admin *api.Client, impis []string) error {
	if len(impis) == 0 {
		return nil
	}
	if err := admin.RemoveSubscribers(ctx, impis); err != nil {
		return fmt.Errorf("remove the synthetic subscribers %s and so on: %w", impis[0], err)
	}
	return nil
}
