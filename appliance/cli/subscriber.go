package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/services"
	"bellwether/tui/voicemail"
)

func (a *app) subscribers() *cobra.Command {
	return plural(group("subscriber", "Provision subscribers", nil,
		a.subscriberAdd(), a.subscriberShow(), a.subscriberPassword(), a.subscriberRemove(), a.subscriberImport(), a.subscriberExport()), "subscribers", a.subscriberList())
}

const whichAlgorithms = "`NAME` of the digest to store a password for, MD5 or SHA-256 (default: both)"

func (a *app) subscriberAdd() *cobra.Command {
	var secret secretFlags
	var realm string
	var replace bool
	c := &cobra.Command{
		Use:         "add IMPI [IMPU...]",
		Short:       "Add a subscriber",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Add a subscriber: its private identity (IMPI) and its public ones (IMPU), by default sip:IMPI.\n" +
			"An IMPI without @domain is of the home domain. The phone authenticates with the IMPI or with its\n" +
			"short name, the part before the @.\n" +
			"All public identities are registered together; | between them begins another registration set,\n" +
			"! before one bars it. The command prompts for the password, and sends only its hashes.\n" +
			"A phone is offered MD5 first; for SHA-256 alone, give --algorithm SHA-256.\n\n" +
			"With --aka the phone has a USIM instead of a password (AKAv1-MD5, Milenage): its key K is asked for,\n" +
			"and OPc or the operator's OP, each of 32 hex digits. The IMPI is then IMSI@domain. A phone without an\n" +
			"ISIM registers as sip:IMSI@domain: give that identity, barred, so that callees do not see it.",
		Example: "  bellwether subscriber add 1001\n" +
			"  bellwether subscriber add alice@example.org sip:alice@example.org \\\n    tel:+4930123456 '|' sip:desk@example.org\n" +
			"  pass show alice | bellwether subscriber add alice@example.org --password-stdin\n" +
			"  bellwether subscriber add 001010123456789 sip:al@example.org \\\n    '!sip:001010123456789@example.org' --aka\n" +
			"  bellwether subscriber add bob --aka-stdin < keys        # K=... OPc=...",
		Args: atLeastIMPI,
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error { // time to type
			if err := secret.check(); err != nil {
				return err
			}
			impi, err := newIMPI(ctx, c, args[0], secret.ha1)
			if err != nil {
				return err
			}
			s := api.NewSubscriber{IMPI: impi, Realm: realm}
			if s.Realm == "" {
				s.Realm = provisioning.RealmOf(s.IMPI)
			}
			if s.Identities, err = provisioning.Identities(strings.Join(args[1:], " "), s.IMPI); err != nil {
				return &usageError{err.Error()}
			}
			// Nobody should type a password for what is refused anyway.
			probe := s
			probe.HA1 = secret.algorithms.Credentials(s.IMPI, s.Realm, "")
			if err := probe.Check(); err != nil {
				return &usageError{err.Error()}
			}
			_, attended := a.terminal()
			old, err := c.Subscriber(ctx, s.IMPI) // best told before it is gone; empty if there is none
			switch refusal, _ := errors.AsType[*api.Error](err); {
			case err == nil && !replace:
				return api.Errorf(api.Conflict, "%s already exists", s.IMPI).Advise("see 'bellwether subscriber show " + api.ShellQuote(s.IMPI) + "', or give --replace")
			case err != nil && attended && (refusal == nil || refusal.Code != api.NotFound):
				return err
			case err == nil && api.QualifiedIMPI(old.IMPI, "") == api.QualifiedIMPI(s.IMPI, ""):
				s.IMPI = old.IMPI // which may have its domain in another letter case
			}
			if secret.usim() {
				s.AKA, err = a.usim(ctx, secret, s.IMPI)
			} else {
				err = a.secret(ctx, secret, &s)
			}
			if err != nil {
				return err
			}
			if err := s.Check(); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, changeIn)
			defer cancel()
			result, err := c.PutSubscriber(ctx, s, replace)
			if err != nil {
				return late(err, changeIn)
			}
			a.remarks(ctx, c, s, old)
			if a.json {
				return a.print(struct {
					IMPI       string         `json:"impi"`
					Realm      string         `json:"realm"`
					Identities []api.Identity `json:"identities"`
					Warnings   []string       `json:"warnings,omitempty"`
				}{s.IMPI, s.Realm, s.Identities, result.Warnings})
			}
			fmt.Fprintf(a.out, "%s is stored with %s\n", clean(s.IMPI), clean(provisioning.Notation(s.Identities)))
			return a.printWithWarnings(result.Warnings)
		}),
	}
	f := c.Flags()
	f.BoolVar(&secret.password, "password-stdin", false, "read the password from standard input")
	f.BoolVar(&secret.ha1, "ha1-stdin", false, "read HA1 values from standard input, as MD5=HEX and SHA-256=HEX")
	f.Var(&secret.algorithms, "algorithm", whichAlgorithms)
	f.BoolVar(&secret.aka, "aka", false, "ask for K and OPc of a USIM instead of a password")
	f.BoolVar(&secret.akaIn, "aka-stdin", false, "read K and OPc from standard input, as K=HEX and OPc=HEX (or OP=HEX)")
	f.StringVar(&secret.amf, "amf", "", "authentication management field of the USIM, `HEX` (default: "+provisioning.DefaultAMF+")")
	f.StringVar(&realm, "realm", "", "digest `REALM` (default: the realm of the IMPI)")
	f.BoolVar(&replace, "replace", false, "overwrite a subscriber that exists")
	return c
}

// newIMPI completes the name of a new subscriber with the home domain. A domain is
// put in lower case, unless the operator's hashes were computed with it.
func newIMPI(ctx context.Context, c *api.Client, name string, hashed bool) (string, error) {
	switch qualified := strings.Contains(name, "@"); {
	case qualified && hashed:
		return name, nil
	case qualified:
		return api.QualifiedIMPI(name, ""), nil
	}
	st, err := c.Status(ctx)
	return api.QualifiedIMPI(name, st.Domain), err
}

// remarks says what may not have been meant: that no phone can register as a
// subscriber without a SIP identity of the home domain, and which identities
// the one had that it took the place of.
func (a *app) remarks(ctx context.Context, c *api.Client, s api.NewSubscriber, old api.Subscriber) {
	lost := slices.DeleteFunc(slices.Clone(old.Identities), func(had api.Identity) bool {
		return slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return id.URI == had.URI })
	})
	if len(lost) > 0 {
		fmt.Fprintf(a.err, "%s had other identities, which are removed: %s\n", clean(s.IMPI), clean(provisioning.Notation(lost)))
	}
	a.warn(provisioning.ShortNameWarning(ctx, c, s))
	a.warn(provisioning.IMSIWarning(s))
	st, err := c.Status(ctx)
	if err != nil || st.Domain == "" {
		return // it is stored, and that is what counts
	}
	if !slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return strings.HasSuffix(strings.ToLower(id.URI), "@"+st.Domain) }) {
		fmt.Fprintf(a.err, "no phone can register as %s: none of its identities is in the domain %s, which this cluster serves\n", clean(s.IMPI), clean(st.Domain))
	}
}

func atLeastIMPI(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usagef("%s needs the IMPI of a subscriber, such as alice@example.org; see %s --help", c.CommandPath(), c.CommandPath())
	}
	// A word without a scheme may be a password, so it is not repeated.
	for i, word := range strings.Fields(strings.Join(args[1:], " ")) {
		scheme, _, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(word, "!")), ":")
		if word != "|" && word != "!" && !slices.Contains([]string{"sip", "sips", "tel"}, scheme) {
			return usagef("word %d after the IMPI is not a public identity; write it as sip:user@domain or tel:+number; %s", i+1, aboutPasswords)
		}
	}
	return nil
}

func (a *app) subscriberList() *cobra.Command {
	var q api.SubscriberQuery
	c := &cobra.Command{
		Use: "list", Short: "List the subscribers", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the subscribers, with the digest algorithms for which a secret is stored, and whether they have a\n" +
			"USIM. No secret is shown. With --json it is one array; bellwether subscriber export --json prints one\n" +
			"object a line, as a stream.",
		RunE: list(a, func(ctx context.Context, c *api.Client, after string) ([]api.Subscriber, string, error) {
			q.After, q.Limit = after, api.MaxPage
			page, err := c.Subscribers(ctx, q)
			a.warnIfPartial(ctx, c, page.Next, err)
			return page.Subscribers, page.Next, err
		}, a.printSubscribers),
	}
	sorted(c, &q.Sort, api.SubscriberColumns)
	c.Flags().StringVar(&q.Match, "match", "", "only subscribers with this `TEXT` in the IMPI, the name or an identity")
	return c
}

func (a *app) printSubscribers(all []api.Subscriber) error {
	t := a.table(a.out, "IMPI", "NAME", "REALM", "SECRET", "AKA", "IDENTITIES", "SITE").spared("REALM", "AKA", "SECRET").optional("NAME", "SITE")
	for _, s := range all {
		aka := "no"
		if s.AKA != nil {
			aka = "yes (AMF " + s.AKA.AMF + ")"
		}
		secret := cmp.Or(strings.Join(s.Algorithms, " "), "-")
		if s.External {
			secret, aka = "outside HSS", "-"
		}
		t.add(s.IMPI, s.Name, s.Realm, secret, aka, provisioning.Notation(s.Identities), s.Site)
	}
	return t.end()
}

func (a *app) subscriberShow() *cobra.Command {
	return &cobra.Command{
		Use: "show IMPI", Short: "Show a subscriber, named by its IMPI or a public identity", Args: exactly("the IMPI or a public identity of a subscriber"),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether subscriber show 21\n  bellwether subscriber show tel:+49305550122",
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (api.Subscriber, error) {
			return subscriber(ctx, c, args[0])
		}, func(s api.Subscriber) error {
			if err := a.printSubscribers([]api.Subscriber{s}); err != nil {
				return err
			}
			return a.printUserNames(s)
		}),
		ValidArgsFunction: a.completed(impis),
	}
}

// subscriber finds who an operator means.
func subscriber(ctx context.Context, c *api.Client, name string) (api.Subscriber, error) {
	if strings.Contains(name, "@") && !strings.Contains(name, ":") {
		return c.Subscriber(ctx, name) // an IMPI need not be valid in a URI
	}
	name, err := nameForNode(name)
	if err != nil {
		return api.Subscriber{}, err
	}
	return c.Subscriber(ctx, name)
}

// nameForNode checks the name of a subscriber or a user, and makes a URI canonical.
// A name without a scheme has several readings, among which the node chooses.
func nameForNode(name string) (string, error) {
	uri := provisioning.WithScheme(name)
	if !strings.Contains(uri, ":") {
		return name, nil
	}
	uri, err := provisioning.Canonical(uri)
	if err != nil {
		return "", &usageError{err.Error()}
	}
	if !strings.Contains(name, ":") {
		return name, nil
	}
	return uri, nil
}

func (a *app) subscriberRemove() *cobra.Command {
	var f consent
	c := &cobra.Command{
		Use: "remove IMPI", Short: "Remove a subscriber, named by its IMPI or a public identity", Args: exactly("the IMPI or a public identity of a subscriber"),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Remove a subscriber, named by its IMPI or a public identity. At a terminal it asks first.\nIts calls end within 10 s, except emergency calls.\nIts mailbox is set aside until its retention ends; the number's next holder does not get it.",
		Example:     "  bellwether subscriber remove 21@example.org",
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error { // time to think
			s, err := subscriber(ctx, c, args[0])
			if err != nil {
				return err
			}
			mailbox := voicemail.SetAsideNote(s)
			if mailbox != "" {
				mailbox = clean(mailbox) + "; see bellwether voicemail list\n"
			}
			references, targets := services.References(ctx, c, s.IMPI), ""
			for _, line := range references.Lines() {
				targets += clean(line) + "\n"
			}
			who := clean(strings.TrimSuffix(s.IMPI+" ("+s.Name+")", " ()"))
			// Scripts of a time when nothing was asked go on working.
			_, asked := a.terminal()
			asked = asked && !f.yes && !a.json
			if f.dry && a.json {
				return a.print(struct {
					api.Subscriber
					References []api.Reference `json:"references,omitempty"`
					DeadEnds   []api.DeadEnd   `json:"dead_ends,omitempty"`
				}{s, references.All, references.CutOff.DeadEnds})
			}
			if f.dry || asked {
				now := "not registered now"
				if slices.ContainsFunc(s.Identities, func(id api.Identity) bool { _, err := c.User(ctx, id.URI); return err == nil }) {
					now = "REGISTERED NOW"
				}
				fmt.Fprintf(a.out, "Plan: remove %s, with %s; %s\n%s", who, clean(provisioning.Notation(s.Identities)), now, mailbox+targets)
				mailbox, targets = "", ""
			}
			if f.dry {
				return nil
			}
			if asked {
				if err := a.agree(ctx, f); err != nil {
					return err
				}
			}
			ctx, cancel := context.WithTimeout(ctx, changeIn)
			defer cancel()
			if err := c.RemoveSubscriber(ctx, s.IMPI); err != nil {
				return late(err, changeIn)
			}
			if a.json {
				return a.print(struct {
					Removed    string          `json:"removed"`
					SetAside   []string        `json:"mailboxes_set_aside,omitempty"`
					References []api.Reference `json:"references,omitempty"`
					DeadEnds   []api.DeadEnd   `json:"dead_ends,omitempty"`
				}{s.IMPI, s.Mailboxes, references.All, references.CutOff.DeadEnds})
			}
			fmt.Fprintf(a.out, "%s is removed, with %s\n%s", who, clean(provisioning.Notation(s.Identities)), mailbox+targets)
			return nil
		}),
		ValidArgsFunction: a.completed(impis),
	}
	f.flags(c)
	return c
}
