package filestore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"bellwether/media/mediaserver/kv"
)

// A file travels in pieces, each after the reply to the last, since SIP shares the link.
const (
	pieceSize  = 64 << 10
	maxUploads = 32 // that a node receives at a time
	uploadIdle = 15 * time.Second
)

// upload is the beginning of a file from another node.
type upload struct {
	file []byte
	last time.Time
}

// refusedUpload has the reply for a repetition of its last piece.
type refusedUpload struct {
	upload uint64
	reply  reply
}

// refusal is the answer of a node that cannot store a file. Asking again soon is in vain.
type refusal struct {
	node, cause string
	full        bool
}

func (r refusal) Error() string {
	if r.full {
		return "the disk of node " + r.node + " is full; free space in its data directory"
	}
	return "node " + r.node + " cannot store audio: " + r.cause
}

func (r refusal) Is(target error) bool { return r.full && target == kv.ErrDiskFull }

func refused(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}

// send returns when a node, which may be this one, has a file on its disk.
func (n *Node) send(ctx context.Context, node string, b kv.Blob, file []byte) error {
	size := len(file)
	if node != n.cfg.Self {
		size = pieceSize
		select {
		case n.sending <- struct{}{}:
			defer func() { <-n.sending }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	q := about(writeOp, b)
	for q.Upload = rand.Uint64(); q.Offset < len(file); q.Offset += size {
		q.Data = file[q.Offset:min(q.Offset+size, len(file))]
		r, err := n.ask(ctx, node, q)
		if err != nil {
			return err
		} else if r.Refused != "" {
			return refusal{node, r.Refused, r.Full}
		}
	}
	return nil
}

// receive takes a piece, and stores the file at the last one.
func (n *Node) receive(q request) (r reply, err error) {
	b, file := q.Blobs[0], q.Data
	if len(file) < fileSize(b) {
		if file, err = n.assemble(q); q.Offset+len(q.Data) < fileSize(b) {
			return r, err
		} else if last := n.refusal.Load(); err != nil && last != nil && last.upload == q.Upload {
			return last.reply, nil
		} else if err != nil { // the last piece is repeated, perhaps while a slow disk still writes the file
			file = n.load(b)
		}
	}
	if !intact(b, file) {
		return r, errors.New("the audio file has not arrived whole")
	}
	if n.received.Add(int64(len(file))) > bulkBytes {
		signal(n.bulk)
	}
	if err := n.dir.save(b, file); err != nil {
		r.Refused, r.Full = err.Error(), errors.Is(err, kv.ErrDiskFull)
		n.refusal.Store(&refusedUpload{q.Upload, r})
	}
	return r, nil
}

// assemble returns what has arrived of a file.
func (n *Node) assemble(q request) ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.uploads, func(_ uint64, u *upload) bool { return time.Since(u.last) > uploadIdle })
	u, size := n.uploads[q.Upload], fileSize(q.Blobs[0])
	if u == nil && q.Offset == 0 {
		if len(n.uploads) >= maxUploads {
			return nil, fmt.Errorf("%d audio files are being received already", maxUploads)
		}
		u = &upload{file: make([]byte, 0, size)}
		n.uploads[q.Upload] = u
	}
	if u == nil || q.Offset > len(u.file) {
		return nil, errors.New("an earlier piece of the audio file is missing")
	}
	if u.last = time.Now(); q.Offset == len(u.file) {
		u.file = append(u.file, q.Data...)
	}
	if len(u.file) == size {
		delete(n.uploads, q.Upload)
	}
	return u.file, nil
}

// piece returns a part of a file, or nil. The first comes only from an intact file.
func (n *Node) piece(b kv.Blob, offset int) []byte {
	if offset == 0 {
		file := n.load(b)
		return file[:min(len(file), pieceSize)]
	}
	piece, err := n.dir.readAt(b, offset, min(pieceSize, fileSize(b)-offset))
	if err != nil {
		return nil
	}
	return piece
}

// fetch returns the intact file of a node, which may be this one; nil if that has none.
func (n *Node) fetch(ctx context.Context, node string, b kv.Blob) (file []byte, err error) {
	if node == n.cfg.Self {
		return n.load(b), nil
	}
	for q := about(readOp, b); len(file) < fileSize(b); q.Offset = len(file) {
		r, err := n.ask(ctx, node, q)
		if len(r.Data) == 0 {
			return nil, err
		}
		file = append(file, r.Data...)
	}
	if !intact(b, file) {
		return nil, nil
	}
	return file, nil
}

// find returns a file from the first of some nodes that has it, or nil. It skips the nodes in
// silent, and adds those that do not answer.
func (n *Node) find(ctx context.Context, nodes []string, b kv.Blob, silent map[string]error) []byte {
	asked := map[string]bool{}
	for _, node := range nodes {
		if asked[node] || silent[node] != nil {
			continue
		}
		asked[node] = true
		if file, err := n.fetch(ctx, node, b); err != nil {
			silent[node] = err
		} else if file != nil {
			return file
		}
	}
	return nil
}
