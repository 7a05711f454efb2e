package trunks

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"bellwether/controller/api"
	"bellwether/tui/export"
	"bellwether/tui/form"
)

// MaxPEM is the size limit of a trunk's CA, certificate or key file, in bytes.
const MaxPEM = 48 << 10

// pem reads the file that a field names: nil if it is empty, and "" for the word none.
func (v values) pem(field string) (*string, error) {
	switch v.text(field) {
	case "":
		return nil, nil
	case "none":
		return new(""), nil
	}
	path := export.Path(v.text(field))
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() == 0 || info.Size() > MaxPEM) {
		return nil, form.Fault{Field: field, Text: fmt.Sprintf("enter a PEM file of at most %d KiB", MaxPEM>>10)}
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, form.Fault{Field: field, Text: err.Error()}
	}
	return new(string(data)), nil
}

func certificatesForm(old api.TrunkSettings) form.Spec {
	const hint = "unchanged; a PEM file, or none"
	return change(form.Spec{
		Title: "certificates of trunk " + old.Name, Verb: "change",
		Fields: []form.Field{
			{Name: "cert", Label: "Client certificate", Hint: hint},
			{Name: "key", Label: "Client key", Hint: "in the certificate's file"},
			{Name: "ca", Label: "Server's CA", Hint: hint},
		},
	}, func(ctx context.Context, c *api.Client, v values) (api.DialPlanResult, error) {
		cert, certErr := v.pem("cert")
		key, keyErr := v.pem("key")
		ca, caErr := v.pem("ca")
		if err := cmp.Or(certErr, keyErr, caErr); err != nil {
			return api.DialPlanResult{}, err
		}
		change := api.TrunkChange{Settings: old, Replace: true, ClientCert: cert, ClientKey: *cmp.Or(key, new(""))}
		change.Settings.CA = *cmp.Or(ca, &old.CA)
		return c.PutTrunk(ctx, change)
	})
}
