package services

import (
	"context"

	"bellwether/controller/api"
)

// Referrers is all that names a user, for the plan of a removal.
type Referrers struct {
	All     []api.Reference
	CutOff  api.NumberReport // the public numbers that would newly lead nowhere
	missing string           // what could not be asked
}

// References returns what a node can tell. A removal does not depend on the voicemail worker.
func References(ctx context.Context, c *api.Client, impi string) Referrers {
	r := referrers(ctx, c, impi)
	r.CutOff, _ = c.PublicNumbers(ctx, api.NumberQuery{WithoutUser: impi}) // a failed check stops no removal
	return r
}

func referrers(ctx context.Context, c *api.Client, impi string) Referrers {
	all, err := c.References(ctx, impi)
	if err == nil {
		return Referrers{All: all}
	}
	users, _ := c.UserServices(ctx, impi)
	if len(users) != 1 || users[0].Line == nil {
		return Referrers{}
	}
	return Referrers{All: users[0].Line.References, missing: "attendants and team mailboxes could not be checked: " + err.Error()}
}

// Lines are for people.
func (r Referrers) Lines() (lines []string) {
	if len(r.All) > 0 {
		lines = append(lines, "These name the user, and will not mean the number's next user:")
	}
	for _, reference := range r.All {
		lines = append(lines, "  "+reference.String())
	}
	for _, text := range r.CutOff.Warnings() {
		lines = append(lines, "Without the user, "+text)
	}
	if r.missing != "" {
		lines = append(lines, r.missing)
	}
	return lines
}
