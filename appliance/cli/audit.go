package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) audit() *cobra.Command {
	var since time.Duration
	c := &cobra.Command{
		Use: "audit", Short: "Show the audit log", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Show the audit log, oldest first: changes by operators, plans and their results, and failovers.\n" +
			"WHO is a user of a node's machine, or \"cluster\" for automatic actions. The cluster keeps the last\n" +
			"10,000 entries in a hash chain; the command fails if a listed entry was altered or is missing.",
		Example:    "  bellwether audit --since 24h\n  bellwether audit --json",
		SuggestFor: []string{"history", "events", "journal"},
	}
	c.Flags().DurationVar(&since, "since", 0, "only entries within this `TIME`, such as 24h")
	c.RunE = a.askWithin(lookIn, func(ctx context.Context, client *api.Client, _ []string) error {
		if since < 0 {
			return usagef("--since is %v; write how far to look back, such as 24h", since)
		}
		var from time.Time
		if since > 0 {
			from = time.Now().Add(-since)
		}
		log, err := client.Audit(ctx, from)
		if err != nil {
			return err
		}
		if a.json {
			err = a.print(log)
		} else {
			err = a.printAudit(log)
		}
		if err == nil && log.Fault != "" {
			return errors.New("the audit log failed verification: " + log.Fault)
		}
		return err
	})
	return c
}

func (a *app) printAudit(l api.AuditLog) error {
	t := a.table(a.out, "SEQ", "TIME", "WHO", "WHAT", "TARGET", "RESULT", "DETAIL").spared("SEQ")
	for _, e := range l.Entries {
		detail := e.Detail
		if e.Reason != "" {
			detail = strings.TrimSpace(e.Reason + " " + detail)
		}
		t.add(e.Seq, e.At, e.Who, e.What, e.Target, e.Result, detail)
	}
	return t.end()
}

func (a *app) alarmCommands() *cobra.Command {
	one := func(verb, short string, known bool) *cobra.Command {
		return &cobra.Command{
			Use: verb + " KEY", Short: short, Args: exactly("the KEY of an alarm, as bellwether alarm list shows it"),
			Annotations: runs(onNode | bySSH | onPN),
			Example:     "  bellwether alarm " + verb + " node_down:n3",
			RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
				st, err := c.Status(ctx)
				if err != nil {
					return err
				}
				keys := []string{args[0]}
				for _, al := range st.Alarms { // without its node it is that of every node
					if strings.HasPrefix(al.Key, args[0]+"@") {
						keys = append(keys, al.Key)
					}
				}
				if len(keys) > 1 {
					keys = keys[1:]
				}
				for _, key := range keys {
					if err := c.Acknowledge(ctx, key, known); err != nil {
						return err
					}
				}
				if a.json {
					return a.print(struct {
						Key   string `json:"key"`
						Known bool   `json:"known"`
					}{args[0], known})
				}
				fmt.Fprintf(a.out, "%s: %sacknowledged\n", clean(args[0]), map[bool]string{false: "no longer "}[known])
				return nil
			}),
			ValidArgsFunction: a.completed(func(ctx context.Context, c *api.Client, _ string) ([]string, error) {
				st, err := c.Status(ctx)
				var keys []string
				for _, al := range st.Alarms {
					keys = append(keys, al.Key)
				}
				return keys, err
			}),
		}
	}
	list := &cobra.Command{
		Use: "list", Short: "List the alarms", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "List the alarms known to this node, most severe first, with consequences under their cause. --json is\na flat list. docs/reference/alarms.md gives the meaning and the remedy of each code.",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Alarm, error) {
			st, err := c.Status(ctx)
			if st.Alarms == nil {
				st.Alarms = []api.Alarm{}
			}
			return st.Alarms, err
		}, func(l []api.Alarm) error {
			if len(l) == 0 {
				fmt.Fprintln(a.out, "no alarms")
			}
			for _, al := range api.RootCauses(l) { // two sentences each: too wide for a table
				known := ""
				if al.Known != "" {
					known = ", acknowledged by " + clean(al.Known)
				}
				fmt.Fprintf(a.folded(), "%s  %s since %s%s\n  %s\n", clean(al.Key), clean(al.Level()), stamp(al.Since), known, clean(al.Text))
				if al.WhatToDo != "" {
					fmt.Fprintf(a.folded(), "  what to do: %s\n", clean(al.WhatToDo))
				}
				for _, c := range al.Consequences {
					text := c.Text
					if c.Known != "" {
						text += ", acknowledged by " + c.Known
					}
					if al.WhatToDo == "" {
						text += "; " + c.WhatToDo
					}
					fmt.Fprintf(a.folded(), "    %s  %s\n", clean(c.Key), clean(text))
				}
			}
			return nil
		}),
	}
	return plural(group("alarm", "List and acknowledge alarms", []string{"alert", "warning"},
		one("ack", "Acknowledge an alarm", true), one("unack", "Remove the acknowledgement of an alarm", false)), "alarms", list)
}
