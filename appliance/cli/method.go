package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// kindMethod is how workers of a kind route.
type kindMethod struct {
	Kind   state.Kind `json:"kind"`
	Method string     `json:"method"`
}

func (a *app) clusterMethod() *cobra.Command {
	c := &cobra.Command{
		Use: "method [KIND [one|two]]", Short: "Show or change how workers send to other nodes",
		Annotations: runs(onNode | bySSH),
		Long: "Show how the workers of each KIND, " + state.KindNames(state.Direct) + ", send to workers on other nodes, or change it.\n" +
			"one: through a node's front, encrypted between nodes. two: directly from the worker's own address, as\n" +
			"plain SIP over UDP, so use a private network. Calls are not interrupted.",
		Example: "  bellwether cluster method\n  bellwether cluster method p-cscf two",
		Args:    between(0, "a KIND", "one or two"),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			words := [][]string{kindWords(state.Direct), {state.MethodOne, state.MethodTwo}, nil}
			return words[min(len(args), 2)], cobra.ShellCompDirectiveNoFileComp
		},
	}
	ask := a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
		if len(args) == 2 {
			s, err := c.Set(ctx, state.MethodSetting+args[0], args[1])
			if err != nil {
				return err
			}
			if a.json {
				return a.print(kindMethod{state.Kind(args[0]), s.Value})
			}
			fmt.Fprintf(a.out, "each %s sends by method %s from now on\n", args[0], clean(s.Value))
			if s.Value == state.MethodTwo {
				fmt.Fprintln(a.out, "this is unencrypted SIP between the nodes: use a private network")
			}
			return nil
		}
		all, err := c.Settings(ctx)
		if err != nil {
			return err
		}
		return a.methods(all, args)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 0 && !state.Kind(args[0]).Is(state.Direct):
			return usagef("there is no kind %q; it is %s", args[0], state.KindNames(state.Direct))
		case len(args) > 1 && !slices.Contains([]string{state.MethodOne, state.MethodTwo}, args[1]):
			return usagef("there is no method %q; it is one or two", args[1])
		}
		return ask(cmd, args)
	}
	return c
}

// kindWords returns the kinds of workers that have the traits t, for completion.
func kindWords(t state.Traits) (words []string) {
	for _, k := range state.KindsWith(t) {
		words = append(words, string(k))
	}
	return words
}

// methods prints how the workers of a kind, or of each, route.
func (a *app) methods(all []api.Setting, kind []string) error {
	list := []kindMethod{}
	t := a.table(a.out, "KIND", "METHOD")
	for _, k := range state.Kinds {
		i := slices.IndexFunc(all, func(s api.Setting) bool { return s.Name == state.MethodSetting+string(k) })
		if i < 0 || len(kind) > 0 && kind[0] != string(k) {
			continue
		}
		list = append(list, kindMethod{k, all[i].Value})
		t.add(string(k), all[i].Value)
	}
	if a.json {
		return a.print(list)
	}
	return t.end()
}
