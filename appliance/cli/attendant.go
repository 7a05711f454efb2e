package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/attendant"
	"bellwether/tui/export"
)

const (
	attendantArg = "the attendant's NUMBER, such as 100"
	menuArg      = "a menu FILE in YAML"
)

func (a *app) attendant() *cobra.Command {
	return ofMedia(group("attendant", "Manage the auto-attendants", []string{"ivr", "menu"},
		a.attendantList(), a.attendantSet(), a.attendantCheck(), a.attendantShow(), a.attendantExport(), a.attendantRemove()))
}

// readMenu reads and checks a menu file with the prompts beside it, or the folder of an export.
func (a *app) readMenu(ctx context.Context, file string) (change api.AttendantChange, err error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, export.MenuFile)
	}
	if change.Menu, err = readUpTo(file, attendant.MaxSize); err != nil {
		return change, err
	}
	plan, err := attendant.Parse(change.Menu)
	if err != nil {
		return change, fmt.Errorf("%s: %w", file, err)
	}
	names, err := plan.Files()
	if err != nil {
		return change, fmt.Errorf("%s: %w", file, err)
	}
	change.Files = map[string][]byte{}
	for _, name := range names {
		if change.Files[name], err = a.readAudio(ctx, filepath.Join(filepath.Dir(file), name), attendant.MaxPrompt); err != nil {
			return change, fmt.Errorf("a prompt of %s: %w", file, err)
		}
	}
	if _, err := attendant.NewDraft(change.Menu, change.Files); err != nil {
		return change, fmt.Errorf("%s: %w", file, err)
	}
	return change, a.printWithWarnings(plan.Warnings())
}

func menuFiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
}

func (a *app) attendantSet() *cobra.Command {
	var change api.AttendantChange
	c := askMedia(a, &cobra.Command{
		Use: "set NUMBER FILE", Short: "Assign a menu to a number", Args: exactly(attendantArg, menuArg),
		Annotations: runs(onNode | onPN),
		Long: "Assign a menu to a number, in place of its current menu or phones. The recordings that the menu\n" +
			"names are read from the menu's folder, converted and stored. FILE may be the folder of an export.\nA menu looks like this:\n\n" +
			"  menus:\n" +
			"    main:\n" +
			"      keys:\n" +
			"        1: transfer 1001\n" +
			"        2: mailbox 1002\n" +
			"      extensions: 1xxx",
		Example:           "  bellwether attendant set 100 menu.yaml",
		SuggestFor:        []string{"add", "load", "import"},
		ValidArgsFunction: menuFiles,
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Attendant, error) {
		return s.SetAttendant(ctx, args[0], change)
	}, func(at api.Attendant) error {
		if err := cmp.Or(a.printAdded(at.AddedWorkers), a.printWithWarnings(at.Warnings)); err != nil {
			return err
		}
		return a.printLine("the attendant answers %s, with %d prompt%s of its own", clean(at.Number), len(at.Prompts), ending(len(at.Prompts)))
	})
	// Converting may take longer than the node is given. PreRunE would also run by SSH.
	send := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if change, err = a.readMenu(c.Context(), args[1]); err != nil {
			return err
		}
		return send(c, args)
	}
	return c
}

func (a *app) attendantCheck() *cobra.Command {
	return &cobra.Command{
		Use: "check FILE", Short: "Check a menu and its prompts, and store nothing", Args: exactly(menuArg),
		Annotations: runs(onNode | onPN),
		Example:     "  bellwether attendant check menu.yaml",
		SuggestFor:  []string{"validate", "test"}, ValidArgsFunction: menuFiles,
		RunE: func(c *cobra.Command, args []string) error {
			change, err := a.readMenu(c.Context(), args[0])
			if err != nil {
				return err
			}
			plan, _ := attendant.Parse(change.Menu) // readMenu has read it
			if doubts := plan.Doubts(nil, ""); len(doubts) > 0 {
				return fmt.Errorf("%s: %w", args[0], doubts[0])
			}
			n := len(change.Files)
			if a.json {
				return a.print(map[string]any{"file": args[0], "prompts": n})
			}
			return a.printLine("%s is a valid menu, with %d prompt%s of its own", clean(args[0]), n, ending(n))
		},
	}
}

func (a *app) attendantShow() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "show NUMBER", Short: "Show the menu of a number", Args: exactly(attendantArg), SuggestFor: []string{"get"},
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Show the menu of a number. The output is a menu file; its first lines are comments.",
		Example:     "  bellwether attendant show 100",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Attendant, error) {
		return s.Attendant(ctx, args[0])
	}, func(at api.Attendant) error {
		var out strings.Builder
		fmt.Fprintf(&out, "# %s; open now: %s\n", clean(at.Number), yes(at.Open))
		for _, w := range at.Warnings {
			fmt.Fprintf(&out, "# warning: %s\n", clean(w))
		}
		for _, p := range at.Prompts {
			fmt.Fprintf(&out, "# %s: %.1fs\n", clean(p.Name), p.Seconds)
		}
		return a.printLine("%s%s", &out, strings.TrimRight(at.Menu, "\n")) // a stored menu has no control characters
	})
}

func (a *app) attendantRemove() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "remove NUMBER", Short: "Remove the menu of a number, with its prompts", Args: exactly(attendantArg),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether attendant remove 100",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Attendant, error) {
		at, err := s.Attendant(ctx, args[0])
		if err != nil {
			return at, err
		}
		at.Warnings = deadEnds(ctx, s, api.NumberQuery{WithoutAttendant: at.Number}).Warnings()
		return at, s.RemoveAttendant(ctx, args[0])
	}, func(at api.Attendant) error {
		return a.printWithWarnings(at.Warnings, "the attendant of "+at.Number+" is removed")
	})
}
