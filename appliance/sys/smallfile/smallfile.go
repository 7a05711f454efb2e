// Package smallfile reads the keys, certificates and settings that an operator names.
//
// It does not judge their content. A wrong name, such as that of a backup or a device,
// costs at most 4 MiB of memory, and the error names the file and the limit.
package smallfile

import (
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"os"
)

const maxSize = 4 << 20

// Read is os.ReadFile with a limit.
func Read(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it is only read
	data, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	if len(data) > maxSize {
		return nil, &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("the file has more than %d MiB", maxSize>>20)}
	}
	return data, err
}

// KeyPair is tls.LoadX509KeyPair with that limit.
func KeyPair(certificateFile, keyFile string) (tls.Certificate, error) {
	certificate, err := Read(certificateFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}
