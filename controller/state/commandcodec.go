package state

import (
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"
)

var (
	encMode = must(cbor.EncOptions{Sort: cbor.SortCoreDeterministic, IndefLength: cbor.IndefLengthForbidden}.EncMode())
	decMode = must(cbor.DecOptions{
		DupMapKey: cbor.DupMapKeyEnforcedAPF, IndefLength: cbor.IndefLengthForbidden, TagsMd: cbor.TagsForbidden,
		MaxNestedLevels: 16, MaxArrayElements: 1 << 16, MaxMapPairs: 256,
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // only wrong options reach this, at start
	}
	return v
}

// ErrTooLarge means that a command or batch exceeds its size limit.
var ErrTooLarge = errors.New("too large")

// Encode returns the command's CBOR form.
func (c Command) Encode() ([]byte, error) {
	if c.V == 0 {
		c.V = c.Since()
	}
	b, err := encMode.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	if len(b) > MaxCommandSize {
		return nil, fmt.Errorf("encode command: %d bytes: %w", len(b), ErrTooLarge)
	}
	return b, nil
}

// DecodeCommand reads what Encode wrote. Unknown fields are ignored.
func DecodeCommand(b []byte) (Command, error) {
	var c Command
	if len(b) > MaxCommandSize {
		return c, fmt.Errorf("decode command: %d bytes: %w", len(b), ErrTooLarge)
	}
	if err := decMode.Unmarshal(b, &c); err != nil {
		return Command{}, fmt.Errorf("decode command: %w", err)
	}
	return c, nil
}

// EncodeBatch returns the CBOR form of a log entry's commands.
func EncodeBatch(cmds []Command) ([]byte, error) {
	encoded := make([][]byte, len(cmds))
	for i := range cmds {
		b, err := cmds[i].Encode()
		if err != nil {
			return nil, err
		}
		encoded[i] = b
	}
	return JoinBatch(encoded)
}

// JoinBatch makes a batch of commands that are encoded already.
func JoinBatch(encoded [][]byte) ([]byte, error) {
	if len(encoded) > MaxBatch {
		return nil, fmt.Errorf("encode batch: %d commands: %w", len(encoded), ErrTooLarge)
	}
	items := make([]cbor.RawMessage, len(encoded))
	for i, e := range encoded {
		items[i] = e
	}
	b, err := encMode.Marshal(items)
	if err != nil {
		return nil, fmt.Errorf("encode batch: %w", err)
	}
	if len(b) > MaxBatchSize {
		return nil, fmt.Errorf("encode batch: %d bytes: %w", len(b), ErrTooLarge)
	}
	return b, nil
}

// DecodeBatch reads what EncodeBatch wrote. A command in it that does not
// decode becomes one that Apply refuses, so that it cannot void its neighbours.
func DecodeBatch(b []byte) ([]Command, error) {
	if len(b) > MaxBatchSize {
		return nil, fmt.Errorf("decode batch: %d bytes: %w", len(b), ErrTooLarge)
	}
	var items []cbor.RawMessage
	if err := decMode.Unmarshal(b, &items); err != nil {
		return nil, fmt.Errorf("decode batch: %w", err)
	}
	if len(items) > MaxBatch {
		return nil, fmt.Errorf("decode batch: %d commands: %w", len(items), ErrTooLarge)
	}
	cmds := make([]Command, len(items))
	for i, item := range items {
		if len(item) <= MaxCommandSize && decodeAssign(item, &cmds[i]) {
			continue
		}
		c, err := DecodeCommand(item)
		if err != nil {
			c = Command{V: -1}
		}
		cmds[i] = c
	}
	return cmds, nil
}
