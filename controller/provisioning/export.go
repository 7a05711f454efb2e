package provisioning

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// exportedDetails are the columns that an export has on request, after the name.
var exportedDetails = []string{
	"mailbox", "email", "caller_id", "class", "forward", "forward_busy", "forward_no_answer", "forward_unreachable", "also_ring", "pickup_group",
	"emergency_caller_id", "networks", "max_calls", "max_minutes", "ring", "dnd", "call_waiting", "withhold", "email_only",
}

// endedTargets are the problems of a forwarding whose user has been removed. An import of it would
// name the number's next holder.
var endedTargets = []string{"does not exist", "has a new holder"}

// ExportOptions say how an export is written.
type ExportOptions struct {
	JSON    bool // an object a line, in place of CSV
	Details bool // with names, mailboxes, caller ids, restrictions and services
}

// Export writes all subscribers in a form that Read takes, without secrets and PINs.
func Export(ctx context.Context, c *api.Client, out io.Writer, o ExportOptions) error {
	var stored storedDetails
	heads := []string{"impi", "impus", "realm"}
	if o.Details {
		if err := stored.load(ctx, c); err != nil {
			return err
		}
		heads = slices.Concat(heads, []string{"name"}, exportedDetails)
	}
	if o.JSON {
		enc := json.NewEncoder(out)
		return c.ExportSubscribers(ctx, func(s api.Subscriber) error {
			line := struct {
				api.Subscriber
				Details map[string]string `json:"details,omitempty"`
			}{Subscriber: s}
			if o.Details {
				line.Details = stored.of(s)
			} else {
				line.Name = ""
			}
			return enc.Encode(line)
		})
	}
	w := sheet.NewWriter(out)
	if err := w.Write(heads...); err != nil {
		return err
	}
	if err := c.ExportSubscribers(ctx, func(s api.Subscriber) error {
		cells := []string{s.IMPI, Notation(s.Identities), s.Realm}
		if o.Details {
			details := stored.of(s)
			cells = append(cells, s.Name)
			for _, name := range exportedDetails {
				cells = append(cells, details[name])
			}
		}
		return w.Write(cells...)
	}); err != nil {
		return err
	}
	return w.Flush()
}

// storedDetails has those of all users.
type storedDetails struct {
	callers   map[string]api.Caller       // by IMPI
	services  map[string]api.UserServices // by IMPI
	mailboxes map[string]api.Mailbox      // by identity, without the messages
}

func (d *storedDetails) load(ctx context.Context, c *api.Client) error {
	*d = storedDetails{map[string]api.Caller{}, map[string]api.UserServices{}, map[string]api.Mailbox{}}
	callers, err := c.Callers(ctx, "")
	if err != nil {
		return fmt.Errorf("export the caller ids: %w", err)
	}
	for _, caller := range callers {
		d.callers[caller.IMPI] = caller
	}
	services, err := c.UserServices(ctx, "")
	if err != nil {
		return fmt.Errorf("export the forwardings: %w", err)
	}
	for _, s := range services {
		d.services[s.IMPI] = s
	}
	if err := d.loadMailboxes(ctx, c); err != nil {
		return fmt.Errorf("export the mailboxes: %w", err)
	}
	return nil
}

func (d *storedDetails) loadMailboxes(ctx context.Context, c *api.Client) error {
	for q := (api.MediaListQuery{Limit: api.MaxPage}); ; {
		page, err := c.Mailboxes(ctx, q)
		if e, ok := errors.AsType[*api.Error](err); ok && e.Message == api.NoVoicemailWorker {
			return nil
		} else if err != nil {
			return err
		}
		for _, listed := range page.Mailboxes {
			if !listed.SetAsideUntil.IsZero() {
				continue
			}
			box, err := c.Mailbox(ctx, listed.User)
			if err != nil {
				return err
			}
			box.Messages = nil
			d.mailboxes[listed.User] = box
		}
		if q.After = page.Next; q.After == "" {
			return nil
		}
	}
}

// of returns the details that a subscriber has, by column.
func (d *storedDetails) of(s api.Subscriber) map[string]string {
	details, caller, services := map[string]string{}, d.callers[s.IMPI], d.services[s.IMPI]
	set := func(name, value string, has bool) {
		if has && value != "" {
			details[name] = value
		}
	}
	for _, id := range slices.Backward(s.Identities) { // the first mailbox counts
		box, has := d.mailboxes[id.URI]
		set("mailbox", "yes", has)
		set("email", strings.Join(box.Email, " "), has)
		set("email_only", "yes", box.EmailOnly)
	}
	set("caller_id", caller.CallerID, caller.OwnCallerID)
	set("class", caller.Class, caller.OwnClass)
	set("emergency_caller_id", caller.EmergencyCallerID, true)
	set("networks", strings.Join(caller.Networks, " "), true)
	set("max_calls", exportedLimit(caller.MaxCalls), caller.OwnMaxCalls)
	set("max_minutes", exportedLimit(caller.MaxMinutes), caller.OwnMaxMinutes)
	set("ring", strconv.Itoa(services.RingSeconds), services.RingSeconds > 0)
	set("dnd", "on", services.DoNotDisturb)
	set("call_waiting", "off", services.NoCallWaiting)
	set("withhold", "on", services.Withhold)
	set("pickup_group", services.PickupGroup, true)
	for name, target := range map[string]api.CallTarget{
		"forward": services.Forward, "forward_busy": services.ForwardBusy, "forward_no_answer": services.ForwardNoAnswer,
		"forward_unreachable": services.ForwardUnreachable, "also_ring": services.AlsoRing,
	} {
		set(name, target.To, !slices.Contains(endedTargets, target.Problem))
	}
	return details
}

func exportedLimit(n int) string {
	if n == 0 {
		return api.Unlimited
	}
	return strconv.Itoa(n)
}
