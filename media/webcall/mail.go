package webcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver/email"
	"bellwether/media/webcall/webhook"
)

var errNoMailServer = errors.New("no mail server is set; write webcall.smtp_server and webcall.smtp_from into the configuration")

// sendMail queues a visitor's text for the addresses of its agent group. It does not block.
func (g *group) sendMail(m cdr.Missed) {
	agentGroup, _ := g.env.State().AgentGroup(m.Group)
	for _, to := range agentGroup.Email {
		g.mail.AddFor(to, messageEvent(m))
	}
}

// mailTarget is the webhook.Target of the mails, or nil while no group has an address.
func (g *group) mailTarget() webhook.Target {
	if !slices.ContainsFunc(g.env.State().AgentGroups(), func(g state.AgentGroup) bool { return len(g.Email) > 0 }) {
		return nil
	}
	return webhook.Mailer{Name: cmp.Or(g.node.cfg().SMTP.Address, "voicemail's mail server"), Submit: func(ctx context.Context, m email.Mail) error {
		server, err := g.mailServer(ctx)
		if err != nil {
			return err
		}
		return email.Client{Machine: g.env.Machine}.Send(ctx, server, m)
	}}
}

// mailServer returns that of the configuration, or else voicemail's.
func (g *group) mailServer(ctx context.Context) (server email.Server, err error) {
	cfg := g.node.cfg()
	voicemail, hasVoicemail := g.env.State().VoicemailGroup()
	switch server = cfg.SMTP; {
	case cfg.SMTPCA != "":
		pem, err := ReadCA("webcall.smtp_ca", cfg.SMTPCA)
		server.CA = string(pem)
		return server, err
	case server.Address == "" && hasVoicemail:
		if server, err = role.Ask(ctx, g.env.Query.To(voicemail.ID), email.ServerQuery, role.None{}); err != nil {
			return server, fmt.Errorf("ask the voicemail worker for its mail server: %w", err)
		}
	}
	if server.Address == "" {
		return server, errNoMailServer
	}
	return server, nil
}
