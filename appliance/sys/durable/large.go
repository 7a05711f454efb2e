package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// TempPrefix begins the name of a file that is not complete yet.
const TempPrefix = ".bellwether-"

// Replace is WriteFile for content that does not fit in memory.
func Replace(name string, mode fs.FileMode, write func(io.Writer) error) error {
	return publish(name, mode, write)
}

// Seekable adapts a function that needs the file itself to Create and Replace.
func Seekable(write func(*os.File) error) func(io.Writer) error {
	return func(w io.Writer) error { return write(w.(*os.File)) }
}

// RemoveTemp removes what interrupted writes have left in a folder. Nobody may write there meanwhile.
func RemoveTemp(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), TempPrefix) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}
