package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// configIn is how long a node may take to export or to check a whole configuration.
const configIn = 10 * time.Minute

const (
	configArg  = "a configuration FILE, or the folder of an export"
	configHelp = "FILE is as bellwether config export prints it, or the folder of an export; - is standard input.\n" +
		"A field that an object of the file lacks has its default. Secrets, and what users set from their phones, stay unless\n" +
		"the file names them. Write a secret as {file: FILE} or {env: VARIABLE}. Only --prune removes the objects that the file lacks."
)

func (a *app) configs() *cobra.Command {
	return group("config", "Export, compare and apply the whole configuration", []string{"configuration"},
		a.configExport(), a.configDiff(), a.configApply(), a.configRollback(), a.configCheck())
}

func (a *app) configExport() *cobra.Command {
	var dir string
	var saved, noPhone bool
	c := &cobra.Command{
		Use: "export", Short: "Print all that is configured as YAML, without secrets", Args: exactly(), SuggestFor: []string{"show", "dump", "list", "get", "save"},
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Print the settings, trunks, users, groups, rooms, attendants, mailboxes, routes, opening hours, agent groups and filter\n" +
			"criteria, without defaults. A secret stands as the word hidden, or is left out. Bans, access grants and the nodes' own\n" +
			"files are not in it. For messages, call records and secrets, make a backup.",
		Example: "  bellwether config export > office.yaml\n  bellwether config export -o office",
		RunE: a.askWithin(configIn, func(ctx context.Context, c *api.Client, _ []string) error {
			if dir != "" && a.distant != nil {
				return usagef("the SSH console writes no file; leave -o out, or run the command on the machine")
			}
			all, err := c.Config(ctx, saved)
			if noPhone {
				configtext.ClearPhoneFields(&all)
			}
			switch {
			case err != nil:
				return err
			case dir == "" && a.json:
				return a.print(all)
			case dir == "":
				return configtext.Write(a.out, all)
			}
			n, err := configfile.WriteFolder(ctx, dir, all, c)
			if file := filepath.Join(dir, configfile.InFolder); err == nil && a.json {
				return a.print(map[string]any{"file": file, "recordings": n})
			} else if err == nil {
				return a.printLine("wrote %s, with %d recording%s", clean(file), n, ending(n))
			}
			return err
		}),
	}
	c.Flags().StringVarP(&dir, "output", "o", "", "write "+configfile.InFolder+" with its prompts and greetings into this `DIRECTORY`")
	c.Flags().BoolVar(&noPhone, "no-phone-settings", false, "leave out what users can set from their phones, such as forwardings and the night switch")
	c.Flags().BoolVar(&saved, "saved", false, "export what bellwether config rollback would apply")
	return c
}

// readConfig reads a file with all that it names. By SSH it reads only standard input.
func (a *app) readConfig(ctx context.Context, c *api.Client, name string) (*configfile.File, error) {
	var data []byte
	var err error
	switch {
	case name == "-":
		name = "standard input"
		data, err = io.ReadAll(io.LimitReader(a.in, configfile.MaxSize+1))
	case a.distant != nil:
		return nil, usagef("the SSH console reads no file; write -, and send the file as standard input")
	default:
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			name = filepath.Join(name, configfile.InFolder)
		}
		data, err = readUpTo(name, configfile.MaxSize)
	}
	if err != nil {
		return nil, err
	}
	file, err := configfile.Parse(name, data)
	if err != nil {
		return nil, err
	}
	asked, cancel := context.WithTimeout(ctx, changeIn)
	defer cancel()
	st, err := c.Status(asked)
	if err != nil {
		return nil, late(err, changeIn)
	}
	var local *configfile.Local
	if a.distant == nil {
		audio := func(name string, longest time.Duration) ([]byte, error) { return a.readAudio(ctx, name, longest) }
		local = &configfile.Local{Dir: filepath.Dir(name), Getenv: os.Getenv, Audio: audio}
	}
	warnings, err := file.Resolve(local, st.Domain)
	return file, cmp.Or(err, a.printWithWarnings(warnings))
}

// isWholeConfiguration reports whether a file is one to apply.
func isWholeConfiguration(name string) bool {
	data, unread := readUpTo(name, configfile.MaxSize)
	_, err := configfile.Parse(name, data)
	return unread == nil && err == nil
}

// planConfig has the node check a request. Without a file it is a rollback.
func planConfig(ctx context.Context, c *api.Client, file *configfile.File, r api.ConfigRequest) (api.ConfigPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, configIn)
	defer cancel()
	p, err := c.PlanConfig(ctx, r)
	if file != nil && file.Unterminated && r.Prune && slices.ContainsFunc(p.Changes, func(c api.ConfigChange) bool { return c.Action == api.ConfigRemove }) {
		p.Risks = append(p.Risks, "the last line of the file has no end; the file may be truncated")
	}
	switch {
	case err != nil || len(p.Problems) == 0:
		return p, late(err, configIn)
	case file != nil:
		return p, file.Locate(p.Problems)
	}
	first := p.Problems[0]
	return p, api.Errorf(first.Code, "the saved configuration does not fit any more: %s: %s", first.Object, first.Message).
		Advise("run 'bellwether config export --saved -o DIR', correct it, and apply it with --prune")
}

// withClient is askWithin for a command that limits its own requests.
func (a *app) withClient(f func(ctx context.Context, c *api.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.client(cmd)
		if err != nil {
			return err
		}
		defer c.Close()
		return f(cmd.Context(), c, args)
	}
}

const pruneHelp = "remove the objects that the file lacks"

func (a *app) configDiff() *cobra.Command {
	var prune, exitCode bool
	c := &cobra.Command{
		Use: "diff FILE", Short: "Check a file, and show what applying it would change", Args: exactly(configArg), SuggestFor: []string{"compare", "plan"},
		Annotations: runs(onNode | bySSH | onPN), ValidArgsFunction: menuFiles,
		Long:    "Check a whole configuration, and show what bellwether config apply would add (+), change (~) and remove (-).\n\n" + configHelp,
		Example: "  bellwether config diff office.yaml\n  bellwether config diff office.yaml --prune --exit-code",
		RunE: a.withClient(func(ctx context.Context, c *api.Client, args []string) error {
			file, err := a.readConfig(ctx, c, args[0])
			if err != nil {
				return err
			}
			p, err := planConfig(ctx, c, file, api.ConfigRequest{Config: file.Config, Prune: prune, Exported: file.Exported})
			if none := "no differences"; err == nil {
				if len(p.Extra) > 0 {
					none += " in the objects of the file"
				}
				err = a.showConfigPlan(p, "", none)
			}
			if n := len(p.Changes); err == nil && exitCode && n > 0 {
				return api.Errorf(differs, "%s differs in %d object%s", file.Name, n, ending(n))
			}
			return err
		}),
	}
	c.Flags().BoolVar(&prune, "prune", false, "as for apply: "+pruneHelp)
	c.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 1 if there is a difference")
	return c
}

// differs is the code of config diff --exit-code.
const differs api.Code = "differs"

// applyFlags are those of config apply and config rollback.
type applyFlags struct {
	consent
	force, newPasswords bool
}

func (f *applyFlags) add(c *cobra.Command) {
	f.flags(c)
	c.Flags().BoolVar(&f.force, "force", false, "with --yes: also if the file may be truncated, or emergency calls would fail")
	c.Flags().BoolVar(&f.newPasswords, "new-passwords", false, "make a strong password for each user who has none, and print it once")
}

func (a *app) configApply() *cobra.Command {
	var f applyFlags
	var prune bool
	c := &cobra.Command{
		Use: "apply FILE", Short: "Make the system as a file says", Args: exactly(configArg), SuggestFor: []string{"load", "import", "commit", "set"},
		Annotations: runs(onNode | bySSH | onPN), ValidArgsFunction: menuFiles,
		Long: "Check a whole configuration, show the plan, and carry it out after a confirmation. It is refused if the configuration has\n" +
			"changed since the plan. If it is cut off, repeat it. bellwether config rollback takes it back.\n\n" + configHelp,
		Example: "  bellwether config apply office.yaml --new-passwords\n  bellwether config apply office --prune --yes",
		RunE: a.withClient(func(ctx context.Context, c *api.Client, args []string) error {
			if err := a.shows(f.consent); err != nil {
				return err
			}
			file, err := a.readConfig(ctx, c, args[0])
			if err != nil {
				return err
			}
			return a.applyConfig(ctx, c, file, api.ConfigRequest{Config: file.Config, Prune: prune, Exported: file.Exported}, f)
		}),
	}
	f.add(c)
	c.Flags().BoolVar(&prune, "prune", false, pruneHelp)
	return c
}

func (a *app) configRollback() *cobra.Command {
	var f applyFlags
	c := &cobra.Command{
		Use: "rollback", Short: "Return to the configuration before the last apply", Args: exactly(), SuggestFor: []string{"undo", "revert"},
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Apply, with --prune, the export that the last bellwether config apply has saved on this machine. The plan comes first,\n" +
			"and says what cannot return: secrets that were replaced or removed, and the messages of removed users.",
		RunE: a.withClient(func(ctx context.Context, c *api.Client, _ []string) error {
			if err := a.shows(f.consent); err != nil {
				return err
			}
			return a.applyConfig(ctx, c, nil, api.ConfigRequest{Rollback: true}, f)
		}),
	}
	f.add(c)
	return c
}

func (a *app) applyConfig(ctx context.Context, c *api.Client, file *configfile.File, r api.ConfigRequest, f applyFlags) error {
	p, err := planConfig(ctx, c, file, r)
	if err != nil {
		return err
	}
	title := "config rollback to " + stamp(p.Saved)
	if file != nil {
		title = "config apply " + file.Name
	}
	shown := p
	if f.newPasswords {
		shown.Missing = slices.DeleteFunc(slices.Clone(p.Missing), isUserPassword)
	}
	if !a.json || f.dry {
		err = a.showConfigPlan(shown, title, "no changes: the configuration is already so")
	}
	if err != nil || f.dry {
		return err
	}
	if len(p.Changes) > 0 {
		r.Basis = p.Basis
		if err := a.runConfigPlan(ctx, c, r, p, f); err != nil {
			return err
		}
	}
	if f.newPasswords {
		return a.givePasswords(ctx, c, p)
	} else if a.json {
		return a.print(p)
	}
	return nil
}

func (a *app) runConfigPlan(ctx context.Context, c *api.Client, r api.ConfigRequest, p api.ConfigPlan, f applyFlags) error {
	if len(p.Risks) > 0 && f.yes && !f.force {
		return api.Errorf(api.Conflict, "nothing was done: %s", p.Risks[0]).Advise("correct that, confirm the plan at a terminal").OrForce()
	}
	if len(p.Risks) > 0 {
		f.question = "Do it despite the risk?"
	}
	if err := a.agree(ctx, f.consent); err != nil {
		return err
	}
	last := time.Now()
	_, err := c.ApplyConfig(ctx, r, func(p api.ConfigProgress) {
		if !a.json && time.Since(last) > 2*time.Second {
			last = time.Now()
			a.warn(p.String())
		}
	})
	if e, ok := errors.AsType[*api.Error](err); errors.Is(err, context.Canceled) || ok && e.Code == api.Unreachable {
		return api.Errorf(api.Code(api.Stopped), "the command was cut off, and a part of the plan may be applied").Advise("repeating it completes the plan")
	}
	if err != nil || a.json {
		return err
	}
	return a.printLine("Result: done")
}
