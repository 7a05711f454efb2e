package voicemail

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

func modal(s form.Spec) view.Open { return view.Open{Screen: form.New(s), Modal: true} }

// Names of the fields.
const pin, ringTime, maxMessages, retention, file = "pin", "ring", "messages", "days", "file"

// settings makes a mailbox or changes it. The limits of the values are the source's to check.
func settings(source api.VoicemailSource, box api.Mailbox) view.Open {
	number := func(name, label string, value int) form.Field {
		if !box.Enabled {
			return form.Field{Name: name, Label: label, Hint: "the default"}
		}
		return form.Field{Name: name, Label: label, Value: strconv.Itoa(value), Hint: "unchanged"}
	}
	s := form.Spec{
		Title: "mailbox of " + box.User, Verb: "save", Changes: api.Administrator, Within: time.Minute,
		Fields: []form.Field{
			{Name: pin, Label: "PIN", Secret: true, Hint: "unchanged"},
			number(ringTime, "Ring time, seconds", box.RingSeconds),
			number(maxMessages, "Max messages", box.MaxMessages),
			number(retention, "Retention, days", box.RetentionDays),
		},
		Check: func(v form.Values) map[string]string { _, faults := parseChange(v); return faults },
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			change, _ := parseChange(v)
			saved, err := source.SetMailbox(ctx, box.User, withRecipients(change, box, v))
			switch added := api.DescribeAdded(saved.AddedWorkers); {
			case saved.Full:
				return strings.Join(append([]string{"the mailbox is saved, and is full"}, cutOffByFull(ctx, c, saved.User)...), "; "), err
			case saved.TrivialPIN:
				return strings.TrimSuffix("the mailbox is saved, but its PIN is refused from outside; "+added, "; "), err
			case added != "":
				return "the mailbox is saved; " + added, err
			}
			return "the mailbox of " + box.User + " is saved", err
		},
	}
	s.Fields = append(s.Fields, recipientFields(box)...)
	if !box.Enabled {
		s.Verb = "make"
	}
	if !box.HasPIN {
		s.Fields[0].Hint = "digits, to hear the messages by phone"
	}
	return modal(s)
}

func parseChange(v form.Values) (change api.MailboxChange, faults map[string]string) {
	faults = map[string]string{}
	if change.PIN = strings.TrimSpace(v[pin]); strings.Trim(change.PIN, "0123456789") != "" {
		faults[pin] = "enter digits only"
	}
	for name, to := range map[string]*int{ringTime: &change.RingSeconds, maxMessages: &change.MaxMessages, retention: &change.RetentionDays} {
		text := strings.TrimSpace(v[name])
		if n, err := strconv.Atoi(text); err == nil && n > 0 {
			*to = n
		} else if text != "" {
			faults[name] = "enter a whole number above 0"
		}
	}
	return change, faults
}

func deleteMessage(c *view.Context, box api.Mailbox, m api.VoiceMessage) view.Open {
	source := c.Voicemail
	return modal(form.Spec{
		Title: "delete a message", Verb: "delete", Changes: api.Administrator,
		Note: fmt.Sprintf("From %s, %s, %s long.\nThis cannot be undone.", draw.Cut(draw.Clean(m.From), 100), m.Received.In(c.Now.Location()).Format(time.DateTime), length(m)),
		Send: func(ctx context.Context, _ *api.Client, _ form.Values) (any, error) {
			return "the message is deleted", source.DeleteVoiceMessage(ctx, box.User, m.ID)
		},
	})
}

func removeMailbox(source api.VoicemailSource, box api.Mailbox) view.Open {
	return modal(form.Spec{
		Title: "remove a mailbox", Verb: "remove", Changes: api.Administrator,
		Note:  fmt.Sprintf("The mailbox of %s is removed with its messages (%d).\nThis cannot be undone.", draw.Clean(box.User), len(box.Messages)),
		About: cutOff(api.NumberQuery{WithoutMailbox: box.User}),
		Send: func(ctx context.Context, _ *api.Client, _ form.Values) (any, error) {
			return "the mailbox is removed", source.RemoveMailbox(ctx, box.User)
		},
	})
}

// save writes a message into a new file. The proposed name holds nothing that a caller chose.
func save(c *view.Context, box api.Mailbox, m api.VoiceMessage) view.Open {
	source, name := c.Voicemail, m.Received.In(c.Now.Location()).Format("voicemail-20060102-150405.wav")
	if c.NoFiles != "" {
		command := "voicemail get -o - " + view.Argument(box.User) + " " + view.Quote(m.ID)
		return view.Open{Screen: fetch{c.NoFiles, []string{c.Shell + " \\", "  " + view.Quote(command) + " \\", "  > " + name}}}
	}
	return modal(form.Spec{
		Title: "save a message", Verb: "save", Within: time.Minute,
		Fields: []form.Field{{Name: file, Label: "File", Value: name}},
		Check: func(v form.Values) map[string]string {
			if strings.TrimSpace(v[file]) == "" || strings.HasSuffix(v[file], "/") {
				return map[string]string{file: "enter the name of a new file"}
			}
			return nil
		},
		Does: func(v form.Values) []draw.Cell { return []draw.Cell{{Text: export.Path(v[file]), Style: draw.Strong}} },
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			wav, err := source.VoiceMessage(ctx, box.User, m.ID)
			if err != nil {
				return nil, err
			}
			path := export.Path(v[file])
			if err := export.Create(path, wav); err != nil {
				return nil, form.Fault{Field: file, Text: err.Error()}
			}
			return "the message is in " + path, nil
		},
	})
}

// fetch shows the command that gets a message onto the operator's own machine. It has no
// frame, so that the command can be copied.
type fetch struct {
	why     string
	command []string
}

func (fetch) Title() string                 { return "save" }
func (fetch) Keys(*view.Context) []view.Key { return nil }

func (s fetch) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return s, nil }

func (s fetch) View(_ *view.Context, w, h int) []string {
	lines := append(draw.Paragraph(draw.Normal, "No file is written: "+s.why+". Or run this there (m lets the mouse select text):", w), "")
	for _, l := range s.command {
		lines = append(lines, draw.Strong.In(draw.Clean(l)))
	}
	return draw.Crop(lines, w, h)
}

// exportForm returns the dialog that writes one row of the list, or with "" all, into a new folder.
func (k *kind) exportForm(c *view.Context, name string) view.Open {
	source, title := c.Voicemail, "export all "+k.title
	if name != "" {
		title = "export " + name
	}
	return modal(form.Spec{
		Title: title, Verb: "export", Within: 24 * time.Hour,
		Fields: []form.Field{{Name: file, Label: "Folder", Value: k.command + c.Now.Format("-20060102-150405")}},
		Check: func(v form.Values) map[string]string {
			if strings.TrimSpace(v[file]) == "" {
				return map[string]string{file: "enter the name of a new folder"}
			}
			return nil
		},
		Does: func(v form.Values) []draw.Cell { return []draw.Cell{{Text: export.Path(v[file]), Style: draw.Strong}} },
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			result, err := k.export(ctx, source, name, export.Path(v[file]))
			return result.String(), err
		},
	})
}

func removeAttendant(c *view.Context, number string) view.Open {
	source := c.Voicemail
	return modal(form.Spec{
		Title: "remove an attendant", Verb: "remove", Changes: api.Administrator,
		Note:  "The attendant " + draw.Clean(number) + " is removed with its prompts.\nThis cannot be undone.",
		About: cutOff(api.NumberQuery{WithoutAttendant: number}),
		Send: func(ctx context.Context, _ *api.Client, _ form.Values) (any, error) {
			return "the attendant is removed", source.RemoveAttendant(ctx, number)
		},
	})
}
