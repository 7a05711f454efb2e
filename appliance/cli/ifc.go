package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) filterCriteria() *cobra.Command {
	c := group("ifc", "Manage the filter criteria for application servers", []string{"filter", "criteria", "psi"},
		a.ifcAdd(), a.ifcList(), a.ifcShow(), a.ifcRemove(), a.ifcCheck(), a.ifcImport(), a.ifcExport())
	c.Long = "Manage the initial filter criteria (iFC), by which the S-CSCF sends requests to application servers.\n\n" +
		"A criterion has one owner: a user (--user), all users (--all), a shared set (--set), or a public service\n" +
		"identity (--psi) such as a conference number. Changes apply to the next request."
	return c
}

// ifcCommand describes a command that has the flags of an owner.
type ifcCommand[T any] struct {
	ownerOptional bool
	timeout       time.Duration // 0: changeIn
	query         func(ctx context.Context, c *api.Client, owner api.IFCOwner, args []string) (T, error)
	print         func(T) error // without --json
}

func (i ifcCommand[T]) attach(a *app, cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.SortFlags = false
	f.String(api.IFCOfUser, "", "the criteria of this `USER`")
	f.Bool(api.IFCOfAll, false, "the criteria that apply to all users")
	f.String(api.IFCOfSet, "", "the shared set of this `NUMBER`")
	f.String(api.IFCOfPSI, "", "the criteria of this service `IDENTITY`, such as 800 or 'room-!.*!'")
	a.completeFlag(cmd, api.IFCOfUser, impis)
	a.completeFlag(cmd, api.IFCOfSet, ifcOwners(api.IFCOfSet))
	a.completeFlag(cmd, api.IFCOfPSI, ifcOwners(api.IFCOfPSI))
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.RunE = a.askWithin(cmp.Or(i.timeout, changeIn), func(ctx context.Context, c *api.Client, args []string) error {
		owner, err := ifcOwner(cmd, i.ownerOptional)
		if err != nil {
			return err
		}
		result, err := i.query(ctx, c, owner, args)
		switch {
		case err != nil:
			return err
		case a.json:
			return a.print(result)
		}
		return i.print(result)
	})
	return cmd
}

func ifcOwner(cmd *cobra.Command, optional bool) (owner api.IFCOwner, _ error) {
	given := 0
	if all, _ := cmd.Flags().GetBool(api.IFCOfAll); all {
		owner, given = api.IFCOwner{Kind: api.IFCOfAll}, 1
	}
	for _, kind := range []string{api.IFCOfUser, api.IFCOfSet, api.IFCOfPSI} {
		if f := cmd.Flag(kind); f.Changed {
			owner, given = api.IFCOwner{Kind: kind, Name: f.Value.String()}, given+1
		}
	}
	switch {
	case given == 2 && cmd.Flags().Changed(api.IFCOfSet):
		return owner, usagef("--set names the set's own criteria; to apply a set, use 'bellwether ifc add' with --use-set")
	case given > 1 || given == 0 && !optional:
		return owner, usagef("criteria have one owner; give one of --user, --all, --set and --psi")
	}
	return owner, nil
}

func ifcOwners(kind string) completer {
	return func(ctx context.Context, c *api.Client, _ string) (names []string, _ error) {
		list, err := c.IFCs(ctx, api.IFCOwner{}, "")
		for _, p := range list.Profiles {
			if p.Owner.Kind == kind {
				names = append(names, p.Owner.Name[strings.Index(p.Owner.Name, ":")+1:])
			}
		}
		return names, err
	}
}

// completeFlag and offerWords ignore an error that only a misspelt flag name causes.
func (a *app) completeFlag(cmd *cobra.Command, flag string, names completer) {
	_ = cmd.RegisterFlagCompletionFunc(flag, func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		return a.completed(names)(cmd, nil, begun)
	})
}

func offerWords(cmd *cobra.Command, flag string, words ...string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// priorityArg returns nil without an argument.
func priorityArg(args []string) (*int, error) {
	if len(args) == 0 {
		return nil, nil
	}
	n, err := strconv.Atoi(args[0])
	if err != nil {
		return nil, usagef("%q is not a PRIORITY; write the number that 'bellwether ifc list' shows", args[0])
	}
	return &n, nil
}

// readIFCFile reads a file, or standard input for "-".
func (a *app) readIFCFile(name string) (data []byte, err error) {
	data, err = a.readInput(name, api.MaxIFCFile)
	if len(data) > api.MaxIFCFile {
		err = api.Errorf(api.TooLarge, "%s has more than %d MiB", name, api.MaxIFCFile>>20).Advise("give one profile or request")
	}
	return data, err
}

// withFileName adds the file to an error that names a line.
func withFileName(name string, err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && name != "-" && strings.HasPrefix(e.Message, "line ") {
		e.Message = name + ": " + e.Message
	}
	return err
}

// printWithWarnings writes lines to standard output, and then warnings to standard error.
func (a *app) printWithWarnings(warnings []string, lines ...string) error {
	for _, line := range lines {
		_, _ = fmt.Fprintln(a.out, clean(line)) // Flush returns the error
	}
	err := a.out.Flush()
	for _, w := range warnings {
		_, _ = fmt.Fprintln(a.err, "warning: "+clean(w))
	}
	return err
}
