package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/export"
	"bellwether/tui/ladder"
)

func (a *app) trace() *cobra.Command {
	q := api.TraceQuery{Limit: api.TraceDefault}
	whole, file := false, ""
	c := &cobra.Command{
		Use: "trace [CALL-ID]", Short: "Show the SIP messages of a call, or the calls of a user",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Show the SIP messages of a call on every hop, from the phone through the P-, S- and I-CSCFs to the other\n" +
			"phone, including those sent over TLS, with the failovers and leader changes between them. AFTER is the time\n" +
			"since the previous line.\n\n" +
			"With --user, list a user's calls and registrations with their Call-IDs instead, newest first. With --messages,\n" +
			"--pcap or --json, print all their messages.\n\n" +
			"Each worker process keeps its newest messages in memory (trace.memory_mb) until it restarts; under heavy\n" +
			"load that is a few seconds. Messages of failed requests are kept longer. Password hashes and keys are\n" +
			"overwritten with x.\n\n" +
			"--pcap writes a capture for Wireshark, tshark or sngrep (- is standard output). Each message is a UDP datagram,\n" +
			"whatever its transport was. A party without a known address gets one from 192.0.2.0/24.",
		Example:    "  bellwether call trace --user alice\n  bellwether call trace 3c26700f1aa2\n  bellwether call trace 3c26700f1aa2 --messages\n  bellwether call trace --user alice --pcap alice.pcap",
		SuggestFor: []string{"ladder", "flow", "messages", "sip", "pcap", "capture", "debug", "show"},
	}
	f := c.Flags()
	f.StringVar(&q.User, "user", "", "calls and registrations of this `IDENTITY`")
	f.IntVar(&q.Limit, "limit", q.Limit, "the newest messages, at most this `NUMBER`")
	f.BoolVar(&whole, "messages", false, "print full messages")
	f.StringVar(&file, "pcap", "", "write the messages to `FILE` as a capture; - is standard output")
	c.Args = func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) > 1:
			return usagef("there is one Call-ID too many: %q", args[1])
		case len(args) == 0 && q.User == "":
			return usagef("no call is given; give a Call-ID, as bellwether call list shows it, or a user with --user")
		case len(args) == 1 && q.User != "":
			return usagef("give a Call-ID or --user, not both")
		case a.distant != nil && file != "" && file != "-":
			return usagef("no file is written on the node; write --pcap - and send the output into a file of yours")
		case q.Limit < 1 || q.Limit > api.MaxTrace:
			return usagef("--limit is %d; write a number from 1 to %d", q.Limit, api.MaxTrace)
		}
		return nil
	}
	c.RunE = a.askWithin(changeIn, func(ctx context.Context, client *api.Client, args []string) error {
		what := q.User
		if len(args) == 1 {
			q.CallID, what = args[0], "the call "+args[0]
		}
		t, err := client.Trace(ctx, q)
		if err != nil {
			return err
		}
		if t.Silent > 0 {
			fmt.Fprintf(a.err, "bellwether: nodes that did not answer, whose messages may be missing: %d\n", t.Silent)
		}
		if len(t.Messages) == 0 {
			advice := ""
			if q.CallID != "" {
				advice = "if that is a user, use bellwether call trace --user " + api.ShellQuote(q.CallID) + "; "
			}
			return api.Errorf(api.NotFound, "no message of %s is held", what).Advise(advice + "bellwether call list and cdr list have the Call-IDs of calls; only the newest messages are kept, and none of unregistered phones")
		}
		if t.More {
			fmt.Fprintf(a.err, "bellwether: there are older messages than these %d\n", len(t.Messages))
		}
		if file != "" {
			var b bytes.Buffer
			if err := export.PCAP(&b, t); err != nil {
				return err
			}
			if file == "-" {
				_, err := a.out.Write(b.Bytes())
				return err
			}
			if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
				return fmt.Errorf("write the capture: %w", err)
			}
		}
		switch {
		case a.json:
			return a.print(t)
		case whole:
			return export.Text(a.out, t)
		case file != "":
			fmt.Fprintf(a.out, "%d messages are in %s\n", len(t.Messages), clean(file))
			return nil
		case q.User != "":
			if all := ladder.Exchanges(t); len(all) > 0 { // the user of another core has only Diameter
				return a.printExchanges(all)
			}
		}
		return a.printSteps(export.Steps(t))
	})
	c.ValidArgsFunction = a.completed(callIDs)
	return c
}

// printSteps prints a line for each hop and event.
func (a *app) printSteps(steps []export.Step) error {
	clock := "15:04:05.000"
	if first, last := steps[0].At.Local(), steps[len(steps)-1].At.Local(); first.Format(time.DateOnly) != last.Format(time.DateOnly) {
		clock = "2006-01-02 " + clock
	}
	t := a.table(a.out, "TIME", "AFTER", "FROM", "", "TO", "MESSAGE").spared("AFTER")
	for _, s := range steps {
		arrow := "->"
		if s.Message < 0 { // a space keeps the cells empty
			s.From, arrow, s.To = "*", " ", " "
		}
		t.add(s.At.Local().Format(clock), fmt.Sprintf("%.3f", s.After.Seconds()), s.From, arrow, s.To, s.What)
	}
	return t.end()
}

// printExchanges prints a line for each call and registration.
func (a *app) printExchanges(all []ladder.Exchange) error {
	t := a.table(a.out, "LAST", "TYPE", "FROM", "TO", "STATE", "DURATION", "MESSAGES", "CALL-ID").spared("MESSAGES", "DURATION", "TYPE", "LAST").keyed("CALL-ID")
	for _, x := range all {
		t.add(x.Last, x.What(), uriCell(x.From), uriCell(x.To), x.State, x.Last.Sub(x.Began).Round(time.Second).String(), strconv.Itoa(x.Messages), x.CallID)
	}
	return t.end()
}

func callIDs(ctx context.Context, client *api.Client, _ string) ([]string, error) {
	list, err := client.Calls(ctx, api.CallQuery{Sort: "-started", Limit: api.MaxPage})
	var ids []string
	for _, c := range list.Calls {
		ids = append(ids, c.CallID)
	}
	return ids, err
}
