package export

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"bellwether/controller/provisioning/sheet"
	"bellwether/tui/draw"
)

// safeName turns an identity into a file name that no other identity has. It is neither hidden,
// nor a path, nor taken for a flag or a formula.
func safeName(identity string) string {
	const longest = 120
	var name strings.Builder
	for i, c := range []byte(strings.TrimPrefix(identity, "sip:")) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || i > 0 && strings.IndexByte("@.-_+~", c) >= 0 {
			name.WriteByte(c)
		} else {
			fmt.Fprintf(&name, "%%%02X", c)
		}
	}
	if name.Len() > longest {
		return fmt.Sprintf("%s-%.8x", name.String()[:longest], sha256.Sum256([]byte(identity)))
	}
	return name.String()
}

// createFolder makes a folder that only its owner may read, or takes an empty one.
func createFolder(path string) error {
	if entries, _ := os.ReadDir(path); len(entries) > 0 {
		return fmt.Errorf("%s is not empty; choose another folder", path)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}
	return nil
}

// createBelow is Create for a name that must stay inside a folder.
func createBelow(folder, name string, data []byte) error {
	if !filepath.IsLocal(name) {
		return fmt.Errorf("%q is not a file in the folder", name)
	}
	path := filepath.Join(folder, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}
	return Create(path, data)
}

// appendRows adds to a CSV file. The first row is the heading, which only a new file gets.
func appendRows(path string, rows [][]string) error {
	if _, err := os.Stat(path); err == nil {
		rows = rows[1:]
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	w := sheet.NewWriter(f)
	for _, row := range rows {
		for i := range row {
			row[i] = draw.Clean(row[i]) // phones wrote it, and it may reach a terminal
		}
		err = cmp.Or(err, w.Write(row...))
	}
	return cmp.Or(err, w.Flush(), f.Close())
}
