package state

import (
	"slices"
	"sync"
)

// decodeChunk is how many records of a snapshot one goroutine decodes.
const decodeChunk = 128

type decodedRecord struct {
	record
	err error
}

// addAll takes the next encoded records. Other goroutines decode them, which is most of the
// work, while the caller inserts them in order.
func (b *builder) addAll(encoded [][]byte) error {
	var decoders sync.WaitGroup
	defer decoders.Wait() // they read the caller's memory
	b.decoded = slices.Grow(b.decoded[:0], len(encoded))[:len(encoded)]
	var ready []chan struct{}
	for from := 0; from < len(encoded); from += decodeChunk {
		done := make(chan struct{})
		ready = append(ready, done)
		decoders.Go(func() {
			defer close(done)
			for i := from; i < min(from+decodeChunk, len(encoded)); i++ {
				b.decoded[i].record, b.decoded[i].err = decodeRecord(encoded[i])
			}
		})
	}
	for i := range encoded {
		<-ready[i/decodeChunk]
		err := b.decoded[i].err
		if err == nil {
			err = b.add(b.decoded[i].record)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
