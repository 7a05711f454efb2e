package configfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"bellwether/appliance/config"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
)

// InFolder is the name of the file in the folder of an export.
const InFolder = "config.yaml"

// WriteFolder writes an export with its recordings, each in the folder of its number, and returns
// how many there are. It makes the folder, or replaces the files in it. The file comes last.
func WriteFolder(ctx context.Context, dir string, c api.Config, media api.MediaCatalog) (recordings int, err error) {
	if old, _ := smallfile.Read(filepath.Join(dir, InFolder)); len(old) > 0 && !strings.Contains(config.Text(old), configtext.FirstLine) {
		return 0, fmt.Errorf("%s is not an export, and would be overwritten; move it, or name another folder", filepath.Join(dir, InFolder))
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return 0, err
	}
	write := func(owner, name string, audio []byte, fetch func() ([]byte, error)) (err error) {
		if audio == nil {
			audio, err = fetch()
		}
		path := filepath.Join(dir, folderOf(owner), name)
		if err == nil && !filepath.IsLocal(name) {
			err = errors.New("its name leads out of the folder")
		}
		if err = cmp.Or(err, os.MkdirAll(filepath.Dir(filepath.Join(dir, folderOf(owner), filepath.Join("/", name))), 0o750)); err != nil {
			return fmt.Errorf("export the recording %.140q of %s: %w", name, owner, err)
		}
		recordings++
		return durable.WriteFile(path, audio, 0o640)
	}
	greeting := func(owner, identity string, b *api.ConfigMailbox) {
		if err == nil && b != nil && b.Greeting != "" && b.Greeting != api.StockGreeting {
			err = write(owner, b.Greeting, b.Audio, func() ([]byte, error) { return media.Greeting(ctx, identity) })
		}
	}
	for _, u := range c.Users {
		greeting(u.User, u.DefaultIdentity(), u.Mailbox)
	}
	for _, g := range c.Groups {
		greeting(g.Number, g.Number, g.Mailbox)
	}
	for _, b := range c.Mailboxes {
		greeting(b.User, b.User, &b)
	}
	for _, at := range c.Attendants {
		for name, audio := range at.Prompts {
			if err == nil {
				err = write(at.Number, name, audio, func() ([]byte, error) { return media.Prompt(ctx, at.Number, name) })
			}
		}
	}
	if err != nil {
		return recordings, err
	}
	return recordings, durable.Replace(filepath.Join(dir, InFolder), 0o640, func(w io.Writer) error { return configtext.Write(w, c) })
}
