// Package replica keeps each file of call records, and of missed web calls, on two nodes.
//
// A node's own files stay as package cdr writes them. A copy is the same bytes in another
// folder of another node, under a name that is unique in the cluster. Each node's [Replicator]
// has one rule for own files and copies alike: another node has all of the file. That also
// restores the second copy after any change of the nodes. A [Catalog] reads the cluster's files.
//
// The package opens no socket, and parses no record.
//
// Invariants:
//   - Of two files with one name, the shorter is the beginning of the longer. A copy that
//     turns out to differ, as after an edit of the original, gets a new name.
//   - Only its age deletes a copy, or that the same node has the original.
//
// Failure modes: records that no other node takes stay with one copy, and the node publishes
// that in the cluster state. Two files can have the same record; lists drop the second.
package replica

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"regexp"
	"time"
)

// sumBytes is how much of a file a checksum covers: several lines, each with a random id.
const sumBytes = 2 << 10

// File is a file of call records as one node has it.
type File struct {
	// Name is DAY.NODE.HASH, with the hash of the first line: a node with a new disk
	// begins another file on the same day. That of missed web calls has ".missed" after it.
	Name string `cbor:"1,keyasint"`
	Size int64  `cbor:"2,keyasint"`
	Sum  uint32 `cbor:"3,keyasint"`           // of the last sumBytes
	Own  bool   `cbor:"4,keyasint,omitempty"` // the original
}

var namePattern = regexp.MustCompile(`^\d{4}-\d\d-\d\d\.[^/\x00]+\.[0-9a-f]{16}(\.missed)?$`)

func checkName(name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("%.80q is not the name of a file of call records", name)
	}
	return nil
}

// ownFile is what Store.stat needs of the node's own file of a day.
func ownFile(day time.Time, series string) File {
	return File{Name: day.UTC().Format(time.DateOnly) + series, Own: true}
}

func dayOf(name string) string { return name[:len(time.DateOnly)] }

func hashOf(b []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(b)) }

// divergedName is the name for a copy that differs from its original.
func (f File) divergedName() string {
	hash := hashOf(fmt.Append(nil, f.Name, f.Size, f.Sum))
	return f.Name[:len(f.Name)-len(hash+f.series())] + hash + f.series()
}

// covers reports whether f has all of other. A copy that is longer than its original has diverged.
func (f File) covers(other File) bool {
	return f.Size == other.Size && f.Sum == other.Sum || f.Size > other.Size && !other.Own
}

// sumAt returns the checksum that a file had at a size.
func sumAt(r io.ReaderAt, size int64) (uint32, error) {
	tail := make([]byte, min(size, sumBytes))
	_, err := r.ReadAt(tail, size-int64(len(tail)))
	return crc32.ChecksumIEEE(tail), err
}

// firstLine returns at most sumBytes of the first line, and nil while that is incomplete.
func firstLine(r io.ReaderAt) ([]byte, error) {
	head := make([]byte, sumBytes)
	n, err := r.ReadAt(head, 0)
	if line, _, whole := bytes.Cut(head[:n], []byte("\n")); whole || err == nil {
		return line, nil
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return nil, err
}
