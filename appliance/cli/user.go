package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

func (a *app) users() *cobra.Command {
	var q api.UserQuery
	users := &cobra.Command{
		Use: "list", Short: "List registered users", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List registered users, with the public identity that each phone registered and the assigned workers.\n" +
			"With --match, names that begin with the text come first, unless --sort is given.",
		RunE: list(a, func(ctx context.Context, c *api.Client, after string) ([]api.Registration, string, error) {
			q.After, q.Limit = after, api.MaxPage
			page, err := c.Users(ctx, q)
			a.warnIfPartial(ctx, c, page.Next, err)
			a.learnPNNames(ctx, c)
			return page.Users, page.Next, err
		}, a.printUsers),
	}
	users.Flags().StringVar(&q.Match, "match", "", "only users with this `TEXT` in the IMPI, the name or an identity")
	users.Flags().StringVar(&q.Worker, "worker", "", "only users assigned to or served by this `WORKER`, or in a ring this PN")
	sorted(users, &q.Sort, api.UserColumns)
	return plural(group("user", "Add, change and remove users, and show their registrations", []string{"registration"},
		a.userAdd(), a.userSet(), a.userRemove(), a.userShow(), a.userServices(), a.userDeregister()), "users", users)
}

func (a *app) printUsers(all []api.Registration) error {
	edge, home := view.ServingTitles(a.atPN)
	t := a.table(a.out, "IDENTITY", "IMPI", edge, strings.ToUpper(home), "NAME").spared("IMPI").optional("NAME")
	for _, r := range all {
		t.add(r.Identity, r.IMPI, serving(a.pnNames.Serving(r.PCSCF)), serving(a.pnNames.Serving(r.SCSCF)), r.Name)
	}
	return t.end()
}

// serving says whose a user is, and who serves it where that is another.
func serving(s api.Serving) string {
	if s.Serving != s.Home && s.Serving != "" {
		return fmt.Sprintf("%s, served by %s", s.Home, s.Serving)
	}
	return s.Home
}

func (a *app) userShow() *cobra.Command {
	return &cobra.Command{
		Use: "show IDENTITY", Short: "Show a registered user", Args: exactly("the IDENTITY of a user, such as sip:alice@example.org"),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Show a registered user. If a phone of the user was refused since the last successful registration, show when\nand why, also for a user who is not registered.",
		Example:     "  bellwether user show 1001\n  bellwether user show sip:alice@example.org\n  bellwether user show tel:+4930123456",
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (shownUser, error) {
			id, err := nameForNode(args[0])
			if err != nil {
				return shownUser{}, err
			}
			a.learnPNNames(ctx, c)
			return userWithServices(ctx, c, id)
		}, a.printUser),
		ValidArgsFunction: a.completed(registered),
	}
}

func (a *app) printUser(u shownUser) error {
	t := newTable(a.folded(), "Identity", clean(u.Identity))
	if u.Name != "" {
		t.add("Name", u.Name)
	}
	t.add("IMPI", u.IMPI)
	if u.OutsideSCSCF != "" {
		t.add("Outside S-CSCF", u.OutsideSCSCF)
		if len(u.Contacts) == 0 {
			return t.end()
		}
	}
	if edge, home := view.ServingTitles(a.atPN); a.atPN {
		t.add(edge, serving(a.pnNames.Serving(u.PCSCF)))
		t.add(home, serving(a.pnNames.Serving(u.SCSCF)))
	} else {
		t.add("Registered together", strings.Join(u.Identities, " "))
		t.add(edge, serving(u.PCSCF))
		t.add(home, serving(u.SCSCF))
		t.add("Path", strings.Join(u.Path, " "))
		t.add("Service-Route", strings.Join(u.ServiceRoute, " "))
	}
	t.add("Expires", stamp(u.Expires))
	for _, c := range u.Contacts {
		t.add("Contact", fmt.Sprintf("%s via %s, q=%g, until %s", c.URI, c.Flow, c.Q, stamp(c.Expires)))
	}
	for _, s := range userTexts(u.Services) {
		t.add(s.Name, s.Value)
	}
	if r := u.LastRefusal; r != nil {
		t.add("Last refusal", stamp(r.At)+", because "+r.Cause)
	}
	return t.end()
}
