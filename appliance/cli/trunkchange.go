package cli

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

// secondsFlag is a flag that takes a time in whole seconds.
type secondsFlag int

func (s *secondsFlag) Type() string { return "duration" }

func (s *secondsFlag) String() string {
	if *s == 0 {
		return "0"
	}
	return flagTime(int(*s))
}

func (s *secondsFlag) Set(text string) error {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d%time.Second != 0 {
		return errors.New("write whole seconds or minutes, such as 20s")
	}
	*s = secondsFlag(d / time.Second)
	return nil
}

// trunkFlags binds flags to settings, and keeps the values of the settings.
func trunkFlags(f *pflag.FlagSet, s *api.TrunkSettings) {
	f.StringVar(&s.Server, "server", s.Server, "the other side's `HOST[:PORT]` or SIP URI: its registrar or domain")
	f.StringVar(&s.Proxy, "proxy", s.Proxy, "outbound proxy, as `HOST[:PORT]`")
	f.StringVar(&s.Transport, "transport", s.Transport, "`NAME`: udp, tcp or tls; empty: by DNS")
	f.StringVar(&s.User, "user", s.User, "`NAME` of the account")
	f.StringVar(&s.AuthUser, "auth-user", s.AuthUser, "digest user `NAME`, if it is not the account's")
	f.BoolVar(&s.Register, "register", s.Register, "register at the server")
	f.Var((*secondsFlag)(&s.ExpiresSeconds), "expires", "`TIME` that a registration lasts")
	f.Var((*secondsFlag)(&s.ProbeSeconds), "probe", "`TIME` between OPTIONS probes; 0: none")
	f.StringSliceVar(&s.Sources, "source", s.Sources, "further addresses or `NETWORKS` that calls may come from")
	f.IntVar(&s.MaxCalls, "max-calls", s.MaxCalls, "`NUMBER` of concurrent calls; 0: no limit")
	f.StringVar(&s.Class, "class", s.Class, "`CLASS` of calls from this trunk to other trunks; empty: dial.class")
	f.StringVar(&s.Number, "number", s.Number, "the main `NUMBER`: the caller id of users without one")
	f.StringVar(&s.Format, "format", s.Format, "`FORM` of numbers: e164 (+4930...), digits (4930...) or national (030...)")
	f.StringVar(&s.From, "from", s.From, "`WHAT` From shows: user (the account, if there is one) or number")
	f.StringVar(&s.CallerIDHeader, "caller-id-header", s.CallerIDHeader, "`HEADER` for the caller id: P-Preferred-Identity or Remote-Party-ID; empty: P-Asserted-Identity")
	f.StringVar(&s.CalledHeader, "called-header", s.CalledHeader, "`HEADER` that has the called number of incoming calls; empty: the Request-URI")
	f.BoolVar(&s.AllowRefer, "allow-refer", s.AllowRefer, "let the other side transfer calls, within --class")
	f.StringVar(&s.Relay, "relay", s.Relay, "`WHEN` to relay the sound: always, nat or never")
	f.BoolVar(&s.SpreadMedia, "spread-media", s.SpreadMedia, "relay at any node, if the other side allows that; false: pinned to the signalling address")
	f.BoolVar(&s.SRTP, "srtp", s.SRTP, "offer SRTP with SDES")
	f.BoolVar(&s.RequireSRTP, "require-srtp", s.RequireSRTP, "refuse calls without SRTP; implies --srtp")
	f.StringVar(&s.PN, "pn", s.PN, "in a ring, the name or address of the `PN` that runs the trunk; empty: this one")
	f.BoolVar(&s.Share, "share", s.Share, "in a ring, let the other PNs use the trunk, except for emergency calls")
	f.BoolVar(&s.ShareEmergency, "share-emergency", s.ShareEmergency, "in a ring, let the other PNs use it for emergency calls, which then show this location")
}

const sipgatePreset = "sipgate-trunking"

// applyTrunkFlags copies the flags that were given to settings.
func applyTrunkFlags(given *pflag.FlagSet, s *api.TrunkSettings) (err error) {
	switch preset, _ := given.GetString("preset"); preset {
	case "":
	case sipgatePreset:
		s.CallerIDHeader = "P-Preferred-Identity"
	default:
		return usagef("there is no preset %.40q; the only one is %s", preset, sipgatePreset)
	}
	bound, hadUser := pflag.NewFlagSet("", pflag.ContinueOnError), s.User != ""
	trunkFlags(bound, s)
	given.Visit(func(f *pflag.Flag) {
		if f.Name == "source" {
			s.Sources = f.Value.(pflag.SliceValue).GetSlice()
		} else if bound.Lookup(f.Name) != nil {
			err = cmp.Or(err, bound.Set(f.Name, f.Value.String()))
		}
	})
	if hadUser != (s.User != "") && !given.Changed("from") {
		s.From = ""
	}
	if s.RequireSRTP && !s.SRTP && given.Changed("srtp") {
		return usagef("the trunk requires SRTP; give --require-srtp=false with --srtp=false")
	}
	return err
}

func (a *app) trunkAdd() *cobra.Command {
	return a.trunkChange(false, &cobra.Command{
		Use: "add NAME --server HOST", Short: "Add a trunk", ValidArgsFunction: cobra.NoFileCompletions,
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Add a trunk to a provider, a PBX or another cluster. With --user the command prompts for the password.\n" +
			"The trunk carries no call until a route names it; see bellwether route add.",
		Example: "  bellwether trunk add acme --server sip.example.net --user 5550100 \\\n    --register --number +49305550100\n" +
			"  bellwether trunk add pbx --server 192.0.2.7 --transport tcp",
	})
}

func (a *app) trunkSet() *cobra.Command {
	return a.trunkChange(true, &cobra.Command{
		Use: "set NAME", Short: "Change a trunk", ValidArgsFunction: a.completed(trunks.Names), SuggestFor: []string{"edit", "change", "password"},
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Change the settings that the flags name. An empty value removes a setting, and --register=false ends the registration.",
		Example:     "  bellwether trunk set acme --max-calls 30\n  bellwether trunk set acme --ask-password",
	})
}

func (a *app) trunkChange(existing bool, cmd *cobra.Command) *cobra.Command {
	f, defaults := cmd.Flags(), api.DefaultTrunk()
	var prompt bool
	if existing {
		defaults = api.TrunkSettings{}
		f.BoolVar(&prompt, "ask-password", false, "prompt for a new password")
	}
	trunkFlags(f, &defaults)
	offerWords(cmd, "transport", "udp", "tcp", "tls")
	offerWords(cmd, "class", api.CallClasses()...)
	offerWords(cmd, "format", "e164", "digits", "national")
	offerWords(cmd, "from", "user", "number")
	f.String("preset", "", "`PROVIDER` whose known settings apply, unless a flag differs: sipgate-trunking")
	offerWords(cmd, "preset", sipgatePreset)
	offerWords(cmd, "caller-id-header", api.CallerIDHeaders()...)
	offerWords(cmd, "relay", "always", "nat", "never")
	f.VisitAll(func(flag *pflag.Flag) { offerWords(cmd, flag.Name) })
	stdin := f.Bool("password-stdin", false, "read the password from standard input")
	none := f.Bool("no-password", false, "the account has no password")
	ca := f.String("ca", "", "PEM `FILE` with the CA of the server's certificate; empty: the system's")
	cert := f.String("client-cert", "", "PEM `FILE` with a certificate for a server that asks for one; empty: none")
	key := f.String("client-key", "", "PEM `FILE` with its key, unless --client-cert has it")
	cmd.Args = exactly(trunkArg)
	cmd.RunE = a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (result api.DialPlanResult, err error) {
		old := api.Trunk{TrunkSettings: api.DefaultTrunk()}
		if existing {
			if old, err = c.Trunk(ctx, args[0]); err != nil {
				return result, err
			}
		}
		change := api.TrunkChange{Settings: old.TrunkSettings, Replace: existing}
		s := &change.Settings
		s.Name, err = args[0], applyTrunkFlags(f, s)
		if err == nil && f.Changed("ca") {
			s.CA, err = a.readPEM(*ca, "the CA of this server")
		}
		if err == nil && f.Changed("client-cert") {
			change.ClientCert = new(string)
			*change.ClientCert, err = a.readPEM(*cert, "the certificate, its intermediates and its key")
		}
		if err == nil && *key != *cert {
			change.ClientKey, err = a.readPEM(*key, "the key")
		}
		switch {
		case err != nil:
			return result, err
		case s.Server == "":
			return result, usagef("the trunk has no server; give one such as --server sip.example.net")
		case *none && (*stdin || prompt):
			return result, usagef("--no-password excludes a password; give one of the two")
		case *none:
			change.Password = new("")
		case *stdin || prompt || old.User+old.AuthUser == "" && s.User+s.AuthUser != "":
			password, err := a.password(ctx, "trunk "+s.Name, *stdin, "--password-stdin or --no-password")
			if change.Password = &password; err != nil {
				return result, err
			}
		}
		return c.PutTrunk(ctx, change)
	})
	return cmd
}

func (a *app) readPEM(file, content string) (string, error) {
	if file == "" {
		return "", nil
	}
	pem, err := a.readInput(file, trunks.MaxPEM)
	if len(pem) > trunks.MaxPEM {
		err = api.Errorf(api.TooLarge, "%s has more than %d KiB", file, trunks.MaxPEM>>10).Advise("give only " + content)
	} else if err == nil && len(pem) == 0 {
		err = api.Errorf(api.Invalid, "%s is empty", file).Advise("give a file in PEM")
	}
	return string(pem), err
}
