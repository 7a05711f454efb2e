package configure

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/attendant"
)

func (d *draft) exportMedia(e *export) {
	for identity, b := range d.mailboxes {
		if !d.mayHaveMailbox(identity) {
			continue
		}
		c := b.ConfigMailbox
		c.User, c.Members = d.short(identity), nil
		for i, member := range b.Members {
			if holder := d.plan.State.HolderOf(member); holder != 0 && holder == d.holders[identity][i] {
				c.Members = append(c.Members, d.short(member))
			}
		}
		e.Mailboxes = append(e.Mailboxes, c)
		e.secret(b.PINMissing, "mailbox", c.User, "pin")
	}
	for identity, at := range d.attendants {
		at.Number = d.short(identity)
		e.Attendants = append(e.Attendants, at)
		plan, err := attendant.Parse([]byte(at.Menu))
		if err != nil { // it has been read before
			continue
		}
		for _, target := range plan.Targets() {
			if text := d.menuProblem(identity, target, slices.Contains(plan.TransferTargets(), target)); text != "" {
				e.problems = append(e.problems, problem{"attendant " + at.Number, "", target + " " + text})
			}
		}
	}
	v := d.media.Voicemail
	if v.Operator != "" {
		v.Operator = e.target("voicemail", "operator", api.CallTarget{To: v.Operator, Problem: cmp.Or(d.media.OperatorProblem, d.plan.TargetProblem("", v.Operator))})
	}
	if v != (api.ConfigVoicemail{}) {
		e.Voicemail = &v
	}
	e.secret(d.media.SMTPPasswordMissing, "voicemail", "", "smtp-password")
}

// menuProblem says why a key of a menu reaches nobody, or is "".
func (d *draft) menuProblem(attendant, target string, transfer bool) string {
	switch {
	case !strings.HasSuffix(d.long(target), "@"+d.domain) && strings.Contains(target, "@"): // another system has it
		return ""
	case transfer && d.plan.Exists(target):
		return ""
	case transfer:
		return d.plan.TargetProblem(attendant, target)
	}
	return d.plan.MailboxProblem(target)
}

// addMedia keeps a step of the media server, whose result the draft has already.
func (t *trial) addMedia(name string, q api.MediaQuery) {
	_, mailbox := t.mailboxes[q.User]
	_, attendant := t.attendants[q.User]
	t.fail(name, "", t.publish(q.User))
	t.add(name, func(ctx context.Context) error {
		if _, err := t.sys.Media(ctx, q); err != nil {
			return err
		}
		t.sys.await(func(st *state.State) bool {
			s, fetches := st.UserServices(q.User), t.sys.Ring != nil // a PN looks up what its dial plan lacks
			return (s.Mailbox() == mailbox || mailbox && fetches) && (s.Attendant == attendant || attendant && fetches)
		})
		return nil
	})
}

// compare is api.MediaConfigSource.CompareMedia.
func (t *trial) compare(name string, q api.MediaQuery) api.MediaDifferences {
	q.Op = api.CompareMedia
	d, err := ask[api.MediaDifferences](t.ctx, t.sys, q)
	t.fail(name, "", err)
	return d
}

// tryAttendants returns those that are to be stored again once the groups are, which they name.
func (t *trial) tryAttendants() (again []*api.ConfigAttendant) {
	for i := range t.request.Config.Attendants {
		at := &t.request.Config.Attendants[i]
		name := "attendant " + at.Number
		plan, err := t.checkAttendant(name, at)
		if failed := t.fail(name, "", err); failed || plan == nil {
			continue
		}
		if t.named["group "+at.Number].IsValid() { // no group is given the number of an attendant
			again = append(again, at)
			continue
		}
		if t.storeAttendant(at); slices.ContainsFunc(plan.Targets(), func(target string) bool { return !t.plan.Exists(target) }) {
			again = append(again, at)
		}
	}
	return again
}

// checkAttendant completes the prompts of an attendant with stored ones. Its plan is nil if nothing changes.
func (t *trial) checkAttendant(name string, at *api.ConfigAttendant) (*attendant.Plan, error) {
	identity, err := attendant.Resolve(at.Number, t.domain)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(identity, "@"+t.domain) {
		return nil, api.Errorf(api.Invalid, "it is not in the domain %s", t.domain).Advise("write the number alone, such as 100")
	}
	plan, err := attendant.Parse([]byte(at.Menu))
	if err != nil {
		return nil, err
	}
	old, exists := t.attendants[identity]
	maps.DeleteFunc(at.Prompts, func(_ string, file []byte) bool { return file == nil })
	if exists {
		t.noteMenuChanges(name, old, at, plan)
	}
	if exists && len(t.unseen[name])+len(configtext.Compare(t.before.objects[name], t.named[name])) == 0 {
		return nil, nil
	}
	files, err := plan.Files()
	at.Prompts = maps.Collect(maps.All(at.Prompts))
	for _, file := range files {
		if _, stored := old.Prompts[file]; stored && at.Prompts[file] == nil && err == nil {
			at.Prompts[file], err = ask[[]byte](t.ctx, t.sys, api.MediaQuery{Op: api.GetPrompt, User: identity, ID: file})
		}
	}
	if err == nil {
		_, err = attendant.NewDraft([]byte(at.Menu), at.Prompts)
	}
	err = cmp.Or(err, plan.Check(t.plan.Rule, old.Menu, t.plan.State, t.domain))
	t.warn(mapped(plan.Warnings(), func(text string) string { return name + ": " + text })...)
	return plan, err
}

// noteMenuChanges notes other recordings, and the targets that the menu gives to their next holders.
func (t *trial) noteMenuChanges(name string, old api.ConfigAttendant, at *api.ConfigAttendant, plan *attendant.Plan) {
	if len(at.Prompts) > 0 {
		for _, file := range t.compare(name, api.MediaQuery{User: t.long(at.Number), Attendant: api.AttendantChange{Files: at.Prompts}}).Prompts {
			if _, stored := old.Prompts[file]; stored {
				t.replace(name, file)
			}
		}
	}
	for _, target := range plan.Targets() {
		was, now := t.earlier.State.HolderOf(t.long(target)), t.plan.State.HolderOf(t.long(target))
		if now != 0 && now != was || slices.Contains(old.Ended, target) && t.plan.Exists(target) {
			t.unseen[name] = append(t.unseen[name], api.FieldChange{Field: target, Old: "nobody", New: "its new holder"})
		}
	}
}

func (t *trial) storeAttendant(at *api.ConfigAttendant) {
	identity := t.long(at.Number)
	t.attendants[identity] = api.ConfigAttendant{Number: identity, Menu: at.Menu, Prompts: at.Prompts}
	t.addMedia("attendant "+at.Number, api.MediaQuery{Op: api.SetAttendant, User: identity, Attendant: api.AttendantChange{Menu: []byte(at.Menu), Files: at.Prompts, Restoring: true}}) // checkAttendant has checked it
}

// tryMailboxes returns those of the file's groups, by number, and tries the others.
func (t *trial) tryMailboxes() map[string]*api.ConfigMailbox {
	ofGroups := map[string]*api.ConfigMailbox{}
	for i := range t.request.Config.Mailboxes {
		b := &t.request.Config.Mailboxes[i]
		if _, exported := t.before.objects["mailbox "+b.User]; !exported {
			b.User = t.mailboxName(b.User)
		}
		switch differs := t.name("mailbox "+b.User, b); {
		case b.Remove:
			t.removeMailbox(t.long(b.User))
		case !differs && b.Audio == nil:
		case t.named["group "+b.User].IsValid():
			ofGroups[b.User] = b
		default:
			t.tryMailbox(b)
		}
	}
	return ofGroups
}

// mailboxName returns that under which an export has the mailbox of a user.
func (t *trial) mailboxName(user string) string {
	identity, err := t.plan.Identity(user)
	if err != nil {
		return user
	}
	sub, _ := t.plan.State.SubscriptionByIdentity(identity)
	for _, id := range sub.Identities {
		if strings.HasPrefix(identity, "tel:") && !id.Barred && strings.HasPrefix(id.URI, "sip:") {
			identity = id.URI
		}
	}
	return t.short(identity)
}

func (t *trial) tryMailbox(b *api.ConfigMailbox) {
	name, c := "mailbox "+b.User, *b
	c.User, c.Members = t.long(b.User), nil
	for _, member := range b.Members {
		identity, err := t.plan.Identity(member)
		if _, subscribed := t.plan.State.PrivateIdentity(identity); err != nil || !subscribed {
			t.fail(name, "members", api.Errorf(api.NotFound, "the member %.60q is not a user", member).Advise("add it under users"))
		}
		c.Members = append(c.Members, identity)
	}
	if !t.mayHaveMailbox(c.User) || !strings.HasPrefix(c.User, "sip:") {
		t.fail(name, "", api.Errorf(api.NotFound, "it is not a user with a SIP identity, or a group").Advise("add it under users"))
		return
	}
	change, next, err := mediaserver.MailboxOf(c)
	if b.PIN.Given() {
		change.PIN = b.PIN.Value
	}
	if failed := t.fail(name, "", cmp.Or(err, mediaserver.CheckMailboxChange(change))); failed {
		return
	}
	old := t.mailboxes[c.User]
	t.keepRecordings(name, b, old, &change, &next)
	now := api.StoredMailbox{ConfigMailbox: next, Messages: old.Messages}
	switch now.PIN, now.PINMissing = old.PIN, old.PINMissing; {
	case b.PIN == nil:
	case b.PIN.None:
		change.NoPIN, now.PIN, now.PINMissing = true, nil, false
	case b.PIN.Given():
		now.PIN, now.PINMissing = new(api.Secret), false
	case old.PIN == nil:
		change.LockPIN, now.PIN, now.PINMissing = true, new(api.Secret), true
	}
	t.putMailbox(now)
	t.addMedia(name, api.MediaQuery{Op: api.SetMailbox, User: c.User, Mailbox: change})
}

// keepRecordings takes the PIN and the greeting out of a change if the mailbox has them already.
func (t *trial) keepRecordings(name string, b *api.ConfigMailbox, old api.StoredMailbox, change *api.MailboxChange, next *api.ConfigMailbox) {
	if b.Audio == nil && b.Greeting != api.StockGreeting {
		if next.Greeting = old.Greeting; b.Greeting != "" && b.Greeting != old.Greeting {
			t.warn(fmt.Sprintf("%s: there is no file %.60q, so the greeting stays as it is", name, b.Greeting))
		}
	}
	pin, greeting := change.PIN != "" && old.PIN != nil, change.Greeting != nil && old.Greeting != ""
	if !pin && !greeting {
		return
	}
	differs := t.compare(name, api.MediaQuery{User: old.User, Mailbox: *change})
	switch {
	case !pin:
	case old.PINMissing:
		t.supply(name, "pin")
	case differs.PIN:
		t.replaceSecret(name, "pin")
	default:
		change.PIN = ""
	}
	if greeting && differs.Greeting {
		t.replace(name, "greeting")
	} else if greeting {
		change.Greeting = nil
	}
}

// setAside has the draft lose the mailbox of an identity that is removed.
func (t *trial) setAside(identity string) {
	if b := t.mailboxes[identity]; b.Messages > 0 {
		t.result.Loses = append(t.result.Loses, fmt.Sprintf("the messages of mailbox %s (set aside for 'bellwether voicemail restore')", t.short(identity)))
	}
	delete(t.mailboxes, identity)
	t.fail("mailbox "+t.short(identity), "", t.publish(identity))
}

func (t *trial) tryVoicemail() {
	const name = "voicemail"
	if v := t.request.Config.Voicemail; v != nil {
		if differs := t.name(name, v); differs && (t.before.Voicemail != nil || *v != api.ConfigVoicemail{ConfigLine: v.ConfigLine}) {
			t.setVoicemail(*v)
		}
	}
}

// setVoicemail keeps a stored password only for the server and the account that it was given for.
func (t *trial) setVoicemail(v api.ConfigVoicemail) {
	const name, field = "voicemail", "smtp-password"
	password := *cmp.Or(valueOf(v.SMTPPassword), new(string))
	change, next, err := mediaserver.VoicemailOf(v, password)
	change.Restoring = true // the draft checks the operator
	err = cmp.Or(err, t.plan.Rule.Check(dialplan.CheckTarget(t.plan.State, t.domain, v.Operator), t.media.Voicemail.Operator))
	if failed := t.fail(name, "", err); failed {
		return
	}
	old, missing := t.media.Voicemail, password == "" && next.SMTPUser != ""
	stored, sameAccount := old.SMTPUser != "" && !t.media.SMTPPasswordMissing, old.SMTPServer == next.SMTPServer && old.SMTPUser == next.SMTPUser && old.SMTPCA == next.SMTPCA
	switch {
	case missing && sameAccount:
		change.SMTPPassword, missing = "", t.media.SMTPPasswordMissing
	case missing && stored:
		t.loseSecret(name, field)
	case password == "":
	case t.media.SMTPPasswordMissing:
		t.supply(name, field)
	case stored:
		if differs := t.compare(name, api.MediaQuery{Settings: change}); differs.SMTPPassword {
			t.replaceSecret(name, field)
		}
	}
	t.media = api.MediaConfigPage{Voicemail: next, SMTPPasswordMissing: missing}
	t.add(name, func(ctx context.Context) error {
		_, err := t.sys.Media(ctx, api.MediaQuery{Op: api.SetVoicemailSettings, Settings: change})
		return err
	})
}

// removeMailbox deletes no message.
func (t *trial) removeMailbox(identity string) {
	user := t.short(identity)
	switch b, exists := t.mailboxes[identity]; {
	case b.Messages > 0:
		t.warn(fmt.Sprintf("mailbox %s has messages, so it is not deleted; 'bellwether voicemail remove %s --force' does that", user, api.ShellQuote(user)))
	case exists:
		delete(t.mailboxes, identity)
		t.addMedia("mailbox "+user, api.MediaQuery{Op: api.RemoveMailbox, User: identity})
		t.steps[len(t.steps)-1].always = true // also one that no export has
	}
}

func (t *trial) pruneMedia() {
	for _, identity := range slices.Sorted(maps.Keys(t.mailboxes)) {
		if _, named := t.named["mailbox "+t.short(identity)]; !named && t.mayHaveMailbox(identity) {
			t.removeMailbox(identity)
		}
	}
	if t.request.Config.Voicemail == nil && t.before.Voicemail != nil {
		t.setVoicemail(api.ConfigVoicemail{})
	}
}
