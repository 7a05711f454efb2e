package config

import (
	"errors"
	"path/filepath"
	"strings"
	"unicode"
)

// Backup is about the backups of a node.
type Backup struct {
	// Hook is the program that copies a backup off the machine; "" for none. It need not
	// exist: a restored machine starts without it.
	Hook string
}

func backupSection() section {
	return section{
		key: "backup", example: "backup: {hook: /usr/local/bin/copy-backup}",
		setDefaults: func(*Config) {},
		fields: func(r *reader, c *Config) fields {
			return fields{"hook": parsed(r, "backup.hook", &c.Backup.Hook,
				"write the path of a script, such as /usr/local/bin/copy-backup; it gets the backup's path as its argument", program)}
		},
		values: func(c *Config) []value { return []value{{"backup.hook", c.Backup.Hook, true}} },
	}
}

func program(s string) (string, error) {
	if !filepath.IsAbs(s) || strings.ContainsFunc(s, unicode.IsSpace) {
		return "", errors.New("is not an absolute path without arguments")
	}
	return s, nil
}
