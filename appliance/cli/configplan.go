package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/controller/provisioning/configtext"
)

// showConfigPlan prints the changes below a title, if there is one, or else the text for none.
func (a *app) showConfigPlan(p api.ConfigPlan, title, none string) error {
	if a.json {
		return a.print(p)
	}
	var lines []string
	indent, counts := "", map[string]int{}
	switch {
	case len(p.Changes) == 0:
		lines = []string{none}
	case title != "":
		lines, indent = []string{"Plan: " + title}, "  "
	}
	for _, c := range p.Changes {
		counts[c.Action]++
		lines = append(lines, indent+configtext.Describe(c))
	}
	add := func(label string, texts ...string) {
		for _, text := range texts {
			lines = append(lines, fmt.Sprintf("%-9s %s", label+":", text))
		}
	}
	if len(p.Changes) > 0 {
		add("Objects", fmt.Sprintf("%d added, %d changed, %d removed", counts[api.ConfigAdd], counts[api.ConfigUpdate], counts[api.ConfigRemove]))
	}
	if len(p.Extra) > 0 {
		add("Stays", firstFew(p.Extra)+"; --prune removes what the file lacks")
	}
	if len(p.Loses) > 0 {
		add("LOSES", firstFew(p.Loses))
	}
	if len(p.Lost) > 0 {
		add("Lost", firstFew(p.Lost)+": a rollback cannot bring that back")
	}
	add("Missing", missingSecrets(p.Missing)...)
	add("Note", p.Warnings...)
	add("RISK", p.Risks...)
	for i, line := range lines {
		lines[i] = clean(line) + "\n"
	}
	_, err := a.out.WriteString(fold(strings.Join(lines, ""), a.width()))
	return err
}

// firstFew lists some texts, and counts the others.
func firstFew(all []string) string {
	const few = 8
	if len(all) <= few {
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(all[:few], ", "), len(all)-few)
}

// secretAdvice says how each kind of missing secret is set.
var secretAdvice = map[[2]string]string{
	{"user", "password"}:           "no phone registers until you give --new-passwords",
	{"user", "sim"}:                "no handset registers until the file or 'bellwether subscriber import' has the keys",
	{"mailbox", "pin"}:             "nobody logs in until 'bellwether voicemail set USER --pin'",
	{"room", "pin"}:                "nobody enters until 'bellwether room set NUMBER --pin'",
	{"trunk", "password"}:          "apply again with it, or run 'bellwether trunk set NAME --password-stdin'",
	{"trunk", "client-cert"}:       "set it with 'bellwether trunk set NAME --client-cert FILE'",
	{"voicemail", "smtp-password"}: "no mail is sent until 'bellwether voicemail configure --smtp-user NAME'",
	{"setting", "URL"}:             "set it with 'bellwether settings set NAME URL'",
}

// missingSecrets has a line for each kind.
func missingSecrets(all []api.MissingSecret) (lines []string) {
	for len(all) > 0 {
		var names []string
		kind := [2]string{all[0].Kind, all[0].Field}
		for ; len(all) > 0 && kind == [2]string{all[0].Kind, all[0].Field}; all = all[1:] {
			names = append(names, all[0].Name)
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("the %s of %s %s", kind[1], kind[0], firstFew(names)))+"; "+secretAdvice[kind])
	}
	return lines
}

func isUserPassword(m api.MissingSecret) bool { return m.Kind == "user" && m.Field == "password" }

// namedAccount is what to enter in the phone of a user who has got a password.
type namedAccount struct {
	Name string `json:"name,omitempty"`
	provisioning.Account
}

// givePasswords makes those that are missing after a plan. It prints them before it stores them, so none is stored unseen.
func (a *app) givePasswords(ctx context.Context, c *api.Client, p api.ConfigPlan) error {
	ctx, cancel := context.WithTimeout(ctx, moveIn)
	defer cancel()
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}
	subscribers, err := all(ctx, changeIn, func(ctx context.Context, after string) ([]api.Subscriber, string, error) {
		page, err := c.Subscribers(ctx, api.SubscriberQuery{After: after, Limit: api.MaxPage})
		return page.Subscribers, page.Next, err
	})
	if err != nil {
		return err
	}
	byIMPI, accounts := map[string]api.Subscriber{}, []namedAccount{}
	for _, s := range subscribers {
		byIMPI[s.IMPI] = s
	}
	var updates []api.SubscriberUpdate
	p.Missing = slices.DeleteFunc(p.Missing, func(m api.MissingSecret) bool {
		s, stored := byIMPI[api.QualifiedIMPI(m.Name, st.Domain)]
		if !stored || !isUserPassword(m) {
			return false
		}
		account := provisioning.AccountOf(st, s.IMPI, s.Identities, provisioning.NewPassword(), s.Site)
		update := api.SubscriberUpdate{IMPI: s.IMPI, Realm: s.Realm}
		provisioning.AlgorithmsOf(s).SetPassword(&update.NewSubscriber, account.Password)
		accounts, updates = append(accounts, namedAccount{s.Name, account}), append(updates, update)
		return true
	})
	if err := cmp.Or(a.printAccounts(p, accounts), a.out.Flush()); err != nil || len(updates) == 0 {
		return err
	}
	if _, err := c.MergeSubscribers(ctx, updates, false, nil); err != nil {
		return api.Errorf(api.Code(api.Stopped), "not all of these passwords are stored: %v", err).Advise("repeat the command, which prints new ones for the others")
	}
	return nil
}

func (a *app) printAccounts(p api.ConfigPlan, accounts []namedAccount) error {
	if a.json {
		return a.print(struct {
			api.ConfigPlan
			Accounts []namedAccount `json:"accounts"`
		}{p, accounts})
	}
	if len(accounts) == 0 {
		return a.printLine("every user has a password")
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0) // a table would cut them at a terminal
	_, _ = fmt.Fprintf(w, "\nEnter this in the phones, with the domain %s. The passwords are not shown again.\nUSER\tPASSWORD\tSERVER\tNAME\n", clean(accounts[0].Domain))
	for _, account := range accounts {
		user := strings.TrimSuffix(account.User+" (authentication name "+account.AuthName+")", " (authentication name )")
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", clean(user), account.Password, clean(strings.Join(account.Servers, " or ")), clean(account.Name)) // Flush has the error
	}
	return w.Flush()
}
