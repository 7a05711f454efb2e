package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/checkup"
	"bellwether/controller/api"
)

func (a *app) webcallCheck() *cobra.Command {
	var check api.WebCheck
	c := &cobra.Command{
		Use: "check", Short: "Try the certificate, the PBX, each agent and the audio", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Have the running proxies try their URL and certificate, the PBX and the registration, each agent, the audio\n" +
			"and the webhook, and print a remedy for each finding.\n\n" +
			"The agents' phones ring. Answer one, speak, and press a key when you hear the tone. With --echo they ring\n" +
			"for a second, and nobody needs to answer. What was not tried is shown as skipped. Only a failure makes the\n" +
			"exit code 1.",
		Example:           "  bellwether webcall check\n  bellwether webcall check --echo '*43' --no-calls",
		SuggestFor:        []string{"test", "doctor", "diagnose"},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(10*time.Minute, func(ctx context.Context, c *api.Client, _ []string) error {
			status, err := c.WebCalls(ctx)
			if e, ok := errors.AsType[*api.Error](err); ok && strings.HasPrefix(e.Message, "no node is running") {
				return e.Advise("the check needs a running proxy: start the service or 'bellwether webcall serve', and give the same -c FILE; 'bellwether check' says why a node does not start")
			} else if err != nil {
				return err
			}
			if len(status.Proxies)+status.Silent > 0 && !check.NoCalls {
				notice := "The agents' phones will ring for up to 30 s. Answer one, speak, and press a key when you hear the tone."
				if check.Echo != "" {
					notice = "The agents' phones will ring briefly. Nobody needs to answer."
				}
				_, _ = fmt.Fprintln(a.err, notice)
			}
			all, err := c.CheckWebCalls(ctx, check)
			if err == nil {
				err = a.printWebFindings(all)
			}
			if slices.ContainsFunc(all, func(f api.WebFinding) bool { return f.Result == api.FindingFailed }) {
				return errors.New("some checks failed; apply the remedy shown for each")
			}
			return err
		}),
	}
	c.Flags().StringVar(&check.Echo, "echo", "", "try the audio with the PBX's echo test at this `EXTENSION` or URI")
	c.Flags().BoolVar(&check.NoCalls, "no-calls", false, "ring no agent")
	c.Flags().StringVar(&check.Group, "group", "", "ring only the agents of the group `NAME`")
	c.Flags().StringVar(&check.Proxy, "proxy", "", "check only the proxy with this worker `ID`; otherwise the first places the calls")
	return c
}

func (a *app) printWebFindings(all []api.WebFinding) error {
	if a.json {
		return a.print(all)
	}
	var out strings.Builder
	for i, f := range all {
		if several := all[0].Proxy != all[len(all)-1].Proxy; several && (i == 0 || f.Proxy != all[i-1].Proxy) {
			out.WriteString("\nProxy " + f.Proxy + "\n")
		}
		findings(&out, []checkup.Finding{{What: f.What, Result: checkup.Result(f.Result), Text: f.Text, Do: f.Do}})
	}
	_, err := fmt.Fprint(a.out, strings.TrimPrefix(out.String(), "\n"))
	return err
}
