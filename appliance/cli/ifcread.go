package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

const noCriteria = "There are no criteria; add one with 'bellwether ifc add'."

func (a *app) ifcList() *cobra.Command {
	return ifcCommand[api.IFCList]{ownerOptional: true, timeout: moveIn, query: allIFCs, print: a.printIFCs}.attach(a, &cobra.Command{
		Use: "list", Short: "List criteria", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long:        "List all criteria. With an owner, list those that apply to it, shared ones included, in the order of evaluation.",
		Example:     "  bellwether ifc list\n  bellwether ifc list --user alice",
	})
}

func allIFCs(ctx context.Context, c *api.Client, owner api.IFCOwner, _ []string) (list api.IFCList, err error) {
	list.Profiles = []api.IFCProfile{}
	list.Criteria, err = all(ctx, lookIn, func(ctx context.Context, after string) ([]api.IFC, string, error) {
		page, err := c.IFCs(ctx, owner, after)
		list.Profiles = append(list.Profiles, page.Profiles...)
		for _, w := range page.Warnings {
			if !slices.Contains(list.Warnings, w) {
				list.Warnings = append(list.Warnings, w)
			}
		}
		return page.Criteria, page.Next, err
	})
	return list, err
}

func (a *app) printIFCs(list api.IFCList) error {
	if len(list.Criteria) == 0 {
		return a.printWithWarnings(list.Warnings, noCriteria)
	}
	t := a.table(a.out, "OWNER", "PRIORITY", "SERVER", "ON FAILURE", "TRIGGER").spared("ON FAILURE")
	for _, c := range list.Criteria {
		t.add(c.Owner.String(), c.Priority, c.Server, c.DefaultHandling, c.Condition())
	}
	if err := t.end(); err != nil {
		return err
	}
	var notes []string
	for _, p := range list.Profiles {
		for _, n := range p.SharedSets {
			notes = append(notes, fmt.Sprintf("set %d applies to %s", n, p.Owner))
		}
		for _, uri := range p.Identities {
			if uri != p.Owner.Name {
				notes = append(notes, fmt.Sprintf("%s has the criteria of %s", uri, p.Owner))
			}
		}
	}
	if len(notes) > 0 {
		notes = slices.Insert(notes, 0, "")
	}
	return a.printWithWarnings(list.Warnings, notes...)
}

func (a *app) ifcShow() *cobra.Command {
	query := func(ctx context.Context, c *api.Client, owner api.IFCOwner, args []string) (api.IFCList, error) {
		priority, err := priorityArg(args)
		if err != nil {
			return api.IFCList{}, err
		}
		list, err := allIFCs(ctx, c, owner, nil)
		if err != nil || priority == nil {
			return list, err
		}
		if list.Criteria = slices.DeleteFunc(list.Criteria, func(c api.IFC) bool { return c.Priority != *priority }); len(list.Criteria) == 0 {
			return list, api.Errorf(api.NotFound, "there is no criterion %d of %s", *priority, owner).Advise("see: bellwether ifc list" + owner.Flag())
		}
		return list, nil
	}
	return ifcCommand[api.IFCList]{query: query, print: a.printIFCDetails}.attach(a, &cobra.Command{
		Use: "show [PRIORITY]", Short: "Show an owner's criteria in full", Args: between(0, "the PRIORITY of a criterion"),
		Annotations: runs(onNode | bySSH),
		Example:     "  bellwether ifc show 10 --user alice\n  bellwether ifc show --set 1",
	})
}

func (a *app) printIFCDetails(list api.IFCList) error {
	if len(list.Criteria) == 0 {
		return a.printWithWarnings(list.Warnings, noCriteria)
	}
	var lines []string
	row := func(label string, value any) { lines = append(lines, fmt.Sprintf("%-14s%v", label, value)) }
	for _, c := range list.Criteria {
		lines = append(lines, "")
		row("Priority", c.Priority)
		row("Owner", c.Owner)
		row("Trigger", c.Condition())
		row("Server", c.Server)
		row("On failure", c.DefaultHandling)
		if c.ServiceInfo != "" {
			row("Service info", c.ServiceInfo)
		}
		if c.IncludeRegisterRequest {
			row("Includes", "the REGISTER request")
		}
		if c.IncludeRegisterResponse {
			row("Includes", "the REGISTER response")
		}
	}
	return a.printWithWarnings(list.Warnings, lines[1:]...)
}

func (a *app) ifcExport() *cobra.Command {
	return ifcCommand[api.IFCExport]{
		query: func(ctx context.Context, c *api.Client, owner api.IFCOwner, _ []string) (api.IFCExport, error) {
			return c.ExportIFC(ctx, owner)
		},
		print: func(e api.IFCExport) error {
			_, err := a.out.WriteString(e.XML)
			return err
		},
	}.attach(a, &cobra.Command{
		Use: "export", Short: "Print an owner's criteria as XML", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long:        "Print the IMSSubscription of a user or PSI, or the ServiceProfile of a set or of all users.",
		Example:     "  bellwether ifc export --user alice > alice.xml",
	})
}

func (a *app) ifcCheck() *cobra.Command {
	var q api.IFCQuery
	var file string
	query := func(ctx context.Context, c *api.Client, owner api.IFCOwner, _ []string) (check api.IFCCheck, err error) {
		if file == "" {
			return check, usagef("there is no request to check; give --request FILE, or --request - for standard input")
		}
		if q.Request, err = a.readIFCFile(file); err != nil {
			return check, err
		}
		q.Owner = owner
		check, err = c.CheckIFC(ctx, q)
		return check, withFileName(file, err)
	}
	cmd := ifcCommand[api.IFCCheck]{query: query, print: a.printIFCCheck}.attach(a, &cobra.Command{
		Use: "check", Short: "Show which criteria match a request, and why", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Evaluate an owner's criteria for the SIP request in --request, and send nothing.\n" +
			"The file needs only the request line.\n\n" +
			"Without --case, a request to the user is term-registered, one for a PSI is term-unregistered, and any other\n" +
			"is orig-registered.",
		Example: "  bellwether ifc check --user alice --request invite.sip\n" +
			"  echo INVITE tel:+15550100 | bellwether ifc check --user alice --request -",
		SuggestFor: []string{"test", "explain"},
	})
	cmd.Flags().StringVar(&file, "request", "", "`FILE` with the request; -: standard input")
	cmd.Flags().StringVar(&q.Case, "case", "", "the session `CASE`, such as term-unregistered")
	cmd.Flags().StringVar(&q.Registration, "registration", "", "`TYPE` of a REGISTER: initial, refresh or deregister")
	offerWords(cmd, "case", api.SessionCases()...)
	offerWords(cmd, "registration", api.RegistrationTypes()...)
	return cmd
}

func (a *app) printIFCCheck(check api.IFCCheck) error {
	lines, matches := []string{""}, 0
	for _, r := range check.Results {
		verdict := "no match"
		if r.Matches {
			verdict, matches = "MATCH", matches+1
		}
		lines = append(lines, "", fmt.Sprintf("%-10s%d of %s -> %s", verdict, r.Priority, r.Owner, r.Server), "          "+r.Condition())
		for _, f := range r.Findings {
			lines = append(lines, fmt.Sprintf("            %-5s%s", yes(f.Holds), f))
		}
	}
	lines[0] = fmt.Sprintf("%s as %s matches %d of %d criteria", check.Request, check.Case, matches, len(check.Results))
	return a.printWithWarnings(check.Warnings, lines...)
}
