package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) printIFCChange(c api.IFCChange) error { return a.printWithWarnings(c.Warnings, c.Text) }

// optionalInt returns the value of a flag, or nil if it was not given.
func optionalInt(cmd *cobra.Command, flag string) *int {
	if n, err := cmd.Flags().GetInt(flag); err == nil && cmd.Flags().Changed(flag) {
		return &n
	}
	return nil
}

func (a *app) ifcAdd() *cobra.Command {
	var n api.NewIFC
	var methods, cases, registrations []string
	cmd := &cobra.Command{
		Use: "add", Short: "Add a criterion or a shared set", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Add a criterion. A request goes to the server if all conditions hold; without any, every initial request\n" +
			"does. Write 'not ' at the start of a condition to negate it. A new set or PSI is created.\n\n" +
			"The session cases are orig (requests from the user) and term (to the user), or more exactly\n" +
			strings.Join(api.SessionCases(), ", ") + ".",
		Example: "  bellwether ifc add --user alice --method INVITE --case orig \\\n    --server sip:192.0.2.7 --trust\n" +
			"  bellwether ifc add --set 1 --method MESSAGE --header 'not Privacy: id' \\\n    --server sip:sms.example.org\n" +
			"  bellwether ifc add --all --use-set 1\n" +
			"  bellwether ifc add --psi '8!\\d{2}!' --server sip:192.0.2.8",
		SuggestFor: []string{"set", "edit", "create"},
	}
	ifcCommand[api.IFCChange]{print: a.printIFCChange, query: func(ctx context.Context, c *api.Client, owner api.IFCOwner, _ []string) (api.IFCChange, error) {
		n.Owner, n.Priority, n.UseSet = owner, optionalInt(cmd, "priority"), optionalInt(cmd, "use-set")
		n.Methods, n.Cases, n.Registrations = strings.Join(methods, ","), strings.Join(cases, ","), strings.Join(registrations, ",")
		if n.Server == "" && n.UseSet == nil {
			return api.IFCChange{}, usagef("the criterion has no server; give one such as --server sip:192.0.2.7:5060")
		}
		return c.AddIFC(ctx, n)
	}}.attach(a, cmd)
	f := cmd.Flags()
	f.StringVar(&n.Server, "server", "", "SIP `URI` of the application server")
	f.BoolVar(&n.Trust, "trust", false, "trust the server while a criterion names it; it may then act as any user")
	f.Int("priority", 0, "the lowest `NUMBER` comes first (default: after the last)")
	f.BoolVar(&n.Replace, "replace", false, "replace the criterion of that priority")
	f.StringArrayVar(&methods, "method", nil, "one of these `METHODS`, with commas")
	f.StringArrayVar(&cases, "case", nil, "one of these session `CASES`")
	f.StringArrayVar(&registrations, "registration", nil, "for REGISTER, one of these `TYPES`: initial, refresh, deregister")
	f.StringArrayVar(&n.URIs, "uri", nil, "the Request-URI matches this `REGEXP`")
	f.StringArrayVar(&n.Headers, "header", nil, "the request has a header `NAME[:REGEXP]`")
	f.StringArrayVar(&n.SDP, "sdp", nil, "the SDP has a line `TYPE[=REGEXP]`")
	f.StringVar(&n.While, "while", "", "only in this `STATE` of the user: registered or unregistered")
	f.StringVar(&n.DefaultHandling, "default-handling", "", "`ACTION` if the server fails: continue (default) or terminate")
	f.StringVar(&n.ServiceInfo, "service-info", "", "`TEXT` for the third-party REGISTER")
	f.BoolVar(&n.IncludeRegisterRequest, "include-register-request", false, "send the server the phone's REGISTER")
	f.BoolVar(&n.IncludeRegisterResponse, "include-register-response", false, "send the server the response to it")
	f.Int("use-set", 0, "add the shared set of this `NUMBER` instead of a criterion")
	offerWords(cmd, "method", "INVITE", "REGISTER", "MESSAGE", "SUBSCRIBE", "PUBLISH", "OPTIONS", "REFER", "NOTIFY")
	offerWords(cmd, "case", append(api.SessionCases(), "orig", "term")...)
	offerWords(cmd, "registration", api.RegistrationTypes()...)
	offerWords(cmd, "while", "registered", "unregistered")
	offerWords(cmd, "default-handling", "continue", "terminate")
	for _, flag := range []string{"server", "priority", "uri", "header", "sdp", "service-info"} {
		offerWords(cmd, flag)
	}
	a.completeFlag(cmd, "use-set", ifcOwners(api.IFCOfSet))
	return cmd
}

func (a *app) ifcRemove() *cobra.Command {
	var everything bool
	cmd := &cobra.Command{
		Use: "remove [PRIORITY]", Short: "Remove a criterion or a shared set", Args: between(0, "the PRIORITY of a criterion"),
		Annotations: runs(onNode | bySSH),
		Long:        "Remove a criterion. A set or PSI ends with its last criterion. So does the trust that --trust gave a server.",
		Example: "  bellwether ifc remove 10 --user alice\n  bellwether ifc remove --all --use-set 1\n" +
			"  bellwether ifc remove --psi 800 --everything",
		SuggestFor: []string{"delete", "rm"},
	}
	ifcCommand[api.IFCChange]{print: a.printIFCChange, query: func(ctx context.Context, c *api.Client, owner api.IFCOwner, args []string) (api.IFCChange, error) {
		priority, err := priorityArg(args)
		if err != nil {
			return api.IFCChange{}, err
		}
		return c.RemoveIFC(ctx, api.IFCRemoval{Owner: owner, Priority: priority, UseSet: optionalInt(cmd, "use-set"), Everything: everything})
	}}.attach(a, cmd)
	cmd.Flags().Int("use-set", 0, "stop using the shared set of this `NUMBER`")
	cmd.Flags().BoolVar(&everything, "everything", false, "remove all of the owner's criteria and sets")
	a.completeFlag(cmd, "use-set", ifcOwners(api.IFCOfSet))
	return cmd
}

func (a *app) ifcImport() *cobra.Command {
	var i api.IFCImport
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Replace criteria with those of an XML file", Args: exactly("an XML FILE, or - for standard input"),
		Annotations: runs(onNode | bySSH),
		Long: "Import User-Data (TS 29.228). Without an owner, the file is an IMSSubscription. It replaces the identities\n" +
			"and criteria of its PrivateID, and the password stays.\n\n" +
			"With an owner, only that owner's criteria and sets are replaced. The root of the file may then also be\n" +
			"ServiceProfile or InitialFilterCriteria.",
		Example:           "  bellwether ifc import alice.xml --dry-run\n  bellwether ifc import telephony.xml --set 1",
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
	}
	query := func(ctx context.Context, c *api.Client, owner api.IFCOwner, args []string) (change api.IFCChange, err error) {
		if i.File, err = a.readIFCFile(args[0]); err != nil {
			return change, err
		}
		i.Owner = owner
		change, err = c.ImportIFC(ctx, i)
		return change, withFileName(args[0], err)
	}
	ifcCommand[api.IFCChange]{ownerOptional: true, query: query, print: a.printIFCChange}.attach(a, cmd)
	cmd.Flags().BoolVar(&i.DryRun, "dry-run", false, "check the file and change nothing")
	cmd.Flags().BoolVar(&i.Force, "force", false, "remove the identities that the file lacks")
	return cmd
}
