package protocol

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReadFrame(t *testing.T) {
	largest := strings.Repeat("x", MaxSize)
	for _, tt := range []struct {
		name, stream string
		want         []string
		err          error
		code         int
	}{
		{"frames follow each other", "1\na2\n\nb", []string{"a", "\nb"}, io.EOF, 0},
		{"a person types the frames", "\r\n1\r\na\r\n\n 1\nb\n", []string{"a", "b"}, io.EOF, 0},
		{"a frame has the largest size", string(AppendFrame(nil, []byte(largest))), []string{largest}, io.EOF, 0},
		{"the stream ends in the length", "12", nil, io.ErrUnexpectedEOF, 0},
		{"the stream ends in the message", "2\na", nil, io.ErrUnexpectedEOF, 0},
		{"the length is too large", "65537", nil, nil, 413},
		{"the length is 0", "0\n", nil, nil, 400},
		{"the length is negative", "-1\n", nil, nil, 400},
		{"the length is missing", "<ACK/>", nil, nil, 400},
		{"the length has endless zeros", strings.Repeat("0", 20), nil, nil, 400},
		{"CR does not end the length", "1\ra", nil, nil, 400},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, source := range []io.Reader{strings.NewReader(tt.stream), iotest.OneByteReader(strings.NewReader(tt.stream))} {
				r := bufio.NewReader(source)
				var got []string
				b, err := ReadFrame(r)
				for ; err == nil; b, err = ReadFrame(r) {
					got = append(got, string(b))
				}
				f, isFault := errors.AsType[*Fault](err)
				if !slices.Equal(got, tt.want) || isFault && f.Code != tt.code || !isFault && !errors.Is(err, tt.err) {
					t.Errorf("frames = %.20q, %v, want %.20q, %v, code %d", got, err, tt.want, tt.err, tt.code)
				}
			}
		})
	}
}

func FuzzReadFrame(f *testing.F) {
	f.Add([]byte("\n03\r\nabc"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		message, err := ReadFrame(bufio.NewReader(bytes.NewReader(stream)))
		if err != nil {
			return
		}
		again, err := ReadFrame(bufio.NewReader(bytes.NewReader(AppendFrame(nil, message))))
		if err != nil || !bytes.Equal(again, message) || len(message) > MaxSize {
			t.Errorf("after a round trip = %q, %v, want %q", again, err, message)
		}
	})
}
