package link

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"testing"
)

func TestReusedPayloadsOfAnySizeArriveWhole(t *testing.T) {
	var stream []byte
	for size := range byte(40) {
		stream = append(appendHeader(stream, frameNotify, int(size)), bytes.Repeat([]byte{size}, int(size))...)
	}
	br := bufio.NewReaderSize(bytes.NewReader(append(appendHeader(stream, frameNotify, 2), 0)), 20)
	for size := range byte(40) {
		if _, body, err := readFrame(br, true); err != nil || !bytes.Equal(body, bytes.Repeat([]byte{size}, int(size))) {
			t.Fatalf("a payload of %d bytes: %v, %v", size, body, err)
		}
	}
	if _, _, err := readFrame(br, true); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a truncated payload: %v", err)
	}
}
