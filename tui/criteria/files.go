package criteria

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// fromFile is the choice of no owner: the file names the subscriber.
const fromFile = "as in the file"

// readFile reads the file that a field names.
func readFile(v form.Values, field string) (data []byte, _ error) {
	path := export.Path(v[field])
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case !info.Mode().IsRegular() || info.Size() > api.MaxIFCFile:
		err = fmt.Errorf("enter a regular file of at most %d MiB", api.MaxIFCFile>>20)
	default:
		data, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, form.Fault{Field: field, Text: err.Error()}
	}
	return data, nil
}

func importForm(owner api.IFCOwner) form.Spec {
	fields := ownerFields(owner)
	fields[0].Choice, fields[0].Value = append(fields[0].Choice, fromFile), cmp.Or(owner.Kind, fromFile)
	fields = append([]form.Field{{Name: "file", Label: "XML file", Hint: "profile.xml"}}, fields...)
	return form.Spec{
		Title: "import criteria", Verb: "preview", Fields: fields, Check: requiring("file", "enter a file name"),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			file, err := readFile(v, "file")
			if err != nil {
				return nil, err
			}
			preview, err := c.ImportIFC(ctx, api.IFCImport{Owner: ownerOf(v), File: file, DryRun: true})
			return confirmImport(api.IFCImport{Owner: ownerOf(v), File: file}, preview), err
		},
		Done: func(question any) []view.Ask { return []view.Ask{view.Close{}, question} },
	}
}

func confirmImport(i api.IFCImport, preview api.IFCChange) view.Open {
	lines := []string{"The file replaces the current criteria.", draw.Clean(preview.Text)}
	for _, w := range preview.Warnings {
		lines = append(lines, "Warning: "+draw.Clean(w))
	}
	return view.Open{Modal: true, Screen: form.New(form.Spec{
		Title: "import criteria", Verb: "import", Changes: api.Administrator, Note: strings.Join(lines, "\n"),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			change, err := c.ImportIFC(ctx, i)
			return change.Text, err
		},
	})}
}

func exportForm(owner api.IFCOwner) form.Spec {
	return form.Spec{
		Title: "export criteria", Verb: "save", Check: requiring("file", "enter the name of a new file"),
		Fields: ownerFields(owner, form.Field{Name: "file", Label: "XML file", Value: "profile.xml"}),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			document, err := c.ExportIFC(ctx, ownerOf(v))
			if err != nil {
				return nil, err
			}
			path := export.Path(v["file"])
			if err := export.Create(path, []byte(document.XML)); err != nil {
				return nil, form.Fault{Field: "file", Text: err.Error()}
			}
			return "the criteria are in " + path, nil
		},
	}
}
