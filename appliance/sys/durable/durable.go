// Package durable writes a file so that its name appears only when all of it is on disk.
//
// It makes no folders and locks nothing. After an error, such as a full disk, nothing has
// changed; after a power cut a hidden file may be left beside the name.
package durable

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// WriteFile writes a file, in the place of one that is there. A link is replaced, not
// followed: root writes into folders of the service.
func WriteFile(name string, data []byte, mode fs.FileMode) error {
	return publish(name, mode, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Create writes a new file; the error is fs.ErrExist if it is there.
func Create(name string, mode fs.FileMode, write func(io.Writer) error) error {
	if _, err := os.Lstat(name); err == nil {
		return &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	}
	return publish(name, mode, write)
}

func publish(name string, mode fs.FileMode, write func(io.Writer) error) error {
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	f, err := os.CreateTemp(dir.Name(), TempPrefix)
	if err != nil {
		return err
	}
	if err = cmp.Or(write(f), f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return dir.Sync()
}
