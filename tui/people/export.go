package people

import (
	"bytes"
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/export"
	"bellwether/tui/form"
	"bellwether/tui/preview"
)

// exportForm writes all subscribers to a new file.
func exportForm() form.Form {
	const file, columns, withDetails = "file", "columns", "with details"
	return form.New(form.Spec{
		Title: "export subscribers", Verb: "save", Within: preview.Within,
		Note: "Details are name, mailbox, e-mail, caller id, class, forwardings and pickup group. The file has no secret and no PIN.",
		Fields: []form.Field{
			{Name: file, Label: "CSV file", Value: "subscribers.csv"},
			{Name: columns, Label: "Columns", Value: withDetails, Choice: []string{withDetails, "identities only"}},
		},
		Check: func(v form.Values) map[string]string {
			if strings.TrimSpace(v[file]) == "" {
				return map[string]string{file: "enter the name of a new file"}
			}
			return nil
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			var text bytes.Buffer
			if err := provisioning.Export(ctx, c, &text, provisioning.ExportOptions{Details: v[columns] == withDetails}); err != nil {
				return nil, err
			}
			path := export.Path(strings.TrimSpace(v[file]))
			if err := export.Create(path, text.Bytes()); err != nil {
				return nil, form.Fault{Field: file, Text: err.Error()}
			}
			return "the subscribers are in " + path, nil
		},
	})
}
