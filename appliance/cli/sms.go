package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/texts"
)

// maxSMSText is more bytes than any text has that fits into short messages.
const maxSMSText = 80_000

func (a *app) sms() *cobra.Command {
	c := a.smsList()
	c.Use, c.Short, c.Args = "sms", "Send and list short messages", noSuchCommand
	c.SuggestFor = []string{"text", "smsc"}
	c.AddCommand(a.smsList(), a.smsSend(), a.smsCancel())
	return c
}

func (a *app) smsSend() *cobra.Command {
	var text api.NewSMS
	var valid string
	c := &cobra.Command{
		Use: "send TO TEXT", Short: "Send a text to a subscriber's name or number", Args: exactly("TO", "TEXT"),
		Annotations: runs(onNode | bySSH),
		Long: "Send a text to a subscriber's name or number. The command ends when the text is stored;\n" +
			"'bellwether sms list' shows its delivery. With - as TEXT, it is read from standard input.",
		Example:           "  bellwether sms send +15550100002 'The gate is open.' --from Gate",
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	c.Flags().StringVar(&text.From, "from", "", "the `SENDER`: a subscriber, a number, or a name of up to 11 letters (default: Bellwether)")
	c.Flags().StringVar(&valid, "valid", "7d", "how long the text waits for the phone, a `TIME` such as 30m or 2d")
	send := a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
		m, err := c.SendSMS(ctx, text)
		if err != nil {
			return err
		}
		if a.json {
			return a.print(m)
		}
		_, err = fmt.Fprintln(a.out, clean(texts.Sent(m)))
		return err
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		validity, err := parseDuration(valid)
		if err != nil || validity < time.Minute || validity > 7*24*time.Hour {
			return usagef("--valid is %.40q; write a time from 1m to 7d", valid)
		}
		text.To, text.ValidSeconds = args[0], int64(validity/time.Second)
		if text.Text, err = a.smsText(args[1]); err != nil {
			return err
		}
		return send(c, args)
	}
	return c
}

func (a *app) smsCancel() *cobra.Command {
	return &cobra.Command{
		Use: "cancel ID", Short: "Cancel a text that waits", Args: exactly("ID"),
		Annotations:       runs(onNode | bySSH),
		Long:              "Cancel a text that waits, with all its waiting parts. One that is on its way to the phone may still arrive.",
		Example:           "  bellwether sms cancel 17",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			id, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return usagef("the ID is %.40q; write a number from 'bellwether sms list'", args[0])
			}
			result, err := c.CancelSMS(ctx, id)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(result)
			}
			_, err = fmt.Fprintln(a.out, texts.Cancelled(result))
			return err
		}),
	}
}

func (a *app) smsText(text string) (string, error) {
	size := len(text)
	if text == "-" {
		read, err := io.ReadAll(io.LimitReader(a.in, maxSMSText+1))
		if err != nil {
			return "", fmt.Errorf("read the text: %w", err)
		}
		text, size = strings.TrimRight(string(read), "\r\n"), len(read)
	}
	switch {
	case size > maxSMSText:
		return "", usagef("the text has more than %d bytes", maxSMSText)
	case !utf8.ValidString(text):
		return "", usagef("the text is not UTF-8")
	}
	return text, nil
}

func (a *app) smsList() *cobra.Command {
	var q api.SMSQuery
	c := &cobra.Command{
		Use: "list", Short: "List short messages and their delivery, newest first", Args: exactly(),
		Annotations:       runs(onNode | bySSH),
		Long:              "List the short messages that wait, and the last 10,000 others. Their text is never shown.",
		Example:           "  bellwether sms list --user alice --waiting",
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	c.Flags().StringVar(&q.User, "user", "", "only those from or to this `USER` or number")
	c.Flags().BoolVar(&q.Waiting, "waiting", false, "only those that wait")
	c.Flags().StringVar(&q.After, "after", "", "continue a list below this `ID`")
	c.Flags().IntVar(&q.Limit, "limit", 100, "at most this `NUMBER` of rows")
	c.RunE = a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
		if q.Limit < 1 || q.Limit > api.MaxPage {
			return usagef("--limit is %d; write a number from 1 to %d", q.Limit, api.MaxPage)
		}
		page, err := c.ListSMS(ctx, q)
		if err != nil {
			return err
		}
		if a.json {
			return a.print(page)
		}
		return a.printSMS(page)
	})
	return c
}

func (a *app) printSMS(page api.SMSPage) error {
	if len(page.Messages) == 0 {
		_, err := fmt.Fprintln(a.out, "No short messages.")
		return err
	}
	t := a.table(a.out, "ID", "TIME", "FROM", "TO", "KIND", "STATE").spared("KIND").keyed("ID")
	for _, m := range page.Messages {
		t.add(fmt.Sprint(m.ID), m.Time, texts.Party(m.From), texts.Party(m.To), m.Kind(), texts.State(m))
	}
	if err := t.end(); err != nil || page.Next == "" {
		return err
	}
	_, err := fmt.Fprintf(a.out, "There are more; continue with --after %s.\n", clean(page.Next))
	return err
}
