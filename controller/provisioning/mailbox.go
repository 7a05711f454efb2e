package provisioning

import (
	"net/mail"
	"regexp"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

var validPIN = regexp.MustCompile(`^\d{4,12}$`)

// mailbox returns one for a row that says yes, or that has a PIN and does not say no.
func (p *person) mailbox() *api.MailboxChange {
	wanted := p.answer(detailMailbox)
	switch text := strings.ToLower(p.cell(detailMailbox).Text); {
	case text == "default", text == api.ShortName(p.impi): // Asterisk's context of mailboxes; the mailbox's number
	case text == "novm", wanted == disabled:
		return nil
	case wanted == unreadable:
		p.omit(detailMailbox, "it does not say whether the user has a mailbox; write yes or no")
		return nil
	case wanted == blank && meansEnabled.read(p.cell(detailPIN).Text) == blank:
		return nil
	}
	box := new(api.MailboxChange)
	p.setPIN(box)
	p.setMail(box)
	return box
}

// setPIN locks a mailbox whose PIN does not fit: without one, anybody at the phone could listen.
// The user's own number is what a PBX fills in, and no secret.
func (p *person) setPIN(box *api.MailboxChange) {
	const advice = "a PIN has 4 to 12 digits, and a spreadsheet drops the zeros before them; "
	switch pin := p.text(detailPIN); {
	case pin == "", validPIN.MatchString(pin):
		box.PIN = pin
	case pin == api.ShortName(p.impi):
		p.omit(detailPIN, advice+"set one with 'bellwether voicemail set'")
	default:
		p.omit(detailPIN, advice+"the mailbox takes messages, but opens only once 'bellwether voicemail set' has set one")
		box.LockPIN = true
	}
}

// setMail sets who gets the messages. Every mail has the recording, so a user who only got a notice gets none.
func (p *person) setMail(box *api.MailboxChange) {
	option := sheet.Fold(p.cell(detailEmailOption).Text)
	if option == "0" || option == "none" { // 3CX sends no e-mail
		return
	}
	box.Email, box.EmailOnly = p.emails(), p.toggle(detailEmailOnly)
	if len(box.Email) == 0 {
		box.EmailOnly = nil
		return
	}
	attach, remove, source := p.mailOptions(option)
	switch {
	case !attach:
		p.fallBack(p.heading(source), "asks for mail without the recording, which has no setting here", noMail)
		p.barredEmail = box.Email
		box.Email, box.EmailOnly = []string{}, nil
	case remove && box.EmailOnly == nil:
		box.EmailOnly = new(true)
	}
}

// mailOptions reads 3CX's option, or else FreePBX's list such as attach=yes|saycid=no|delete=no.
func (p *person) mailOptions(option string) (attach, remove bool, source detail) {
	if option != "" {
		remove = option == "3" || option == "attachmentanddelete"
		return remove || option == "2" || option == "attachment", remove, detailEmailOption
	}
	attach = true
	for entry := range strings.SplitSeq(strings.ToLower(p.text(detailMailboxOptions)), "|") {
		switch name, value, _ := strings.Cut(entry, "="); strings.TrimSpace(name) {
		case "attach":
			attach = meansEnabled.read(value) == enabled
		case "delete":
			remove = meansEnabled.read(value) == enabled
		}
	}
	return attach, remove, detailMailboxOptions
}

var emailSeparators = strings.NewReplacer(";", ",", "|", ",", "mailto:", "")

func (p *person) emails() (all []string) {
	text := emailSeparators.Replace(p.value(detailEmail))
	if text == "" {
		return nil
	}
	if !strings.Contains(text, "<") {
		text = strings.Join(strings.Fields(text), ",")
	}
	list, err := mail.ParseAddressList(text)
	if err != nil {
		p.omit(detailEmail, "it is not an e-mail address such as alice@example.org")
	}
	for _, a := range list {
		all = append(all, a.Address)
	}
	return all
}
