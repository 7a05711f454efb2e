package protocol

import (
	"bufio"
	"errors"
	"io"
	"strconv"
)

// maxLengthDigits bounds the leading zeros of a length.
const maxLengthDigits = 10

// AppendFrame appends message to dst as raw TCP carries a message: the length in
// bytes as a decimal number, LF, and the message.
func AppendFrame(dst, message []byte) []byte {
	dst = strconv.AppendInt(dst, int64(len(message)), 10)
	return append(append(dst, '\n'), message...)
}

// ReadFrame reads one frame and returns the message, unparsed. ReadFrame accepts
// CR LF after the length and white space between frames. Memory is allocated only
// for bytes that have arrived.
//
// A malformed length, or one over MaxSize, is a *Fault, after which the stream
// cannot be read on. The end of the stream is io.EOF between frames and
// io.ErrUnexpectedEOF within a frame. Other errors are those of r.
func ReadFrame(r *bufio.Reader) ([]byte, error) {
	length, err := readLength(r)
	if err != nil {
		return nil, err
	}
	var message []byte
	for len(message) < length {
		if _, err := r.Peek(1); err != nil {
			return nil, withinFrame(err)
		}
		// Neither Peek nor Discard fails for bytes that are buffered.
		arrived, _ := r.Peek(min(r.Buffered(), length-len(message)))
		message = append(message, arrived...)
		_, _ = r.Discard(len(arrived))
	}
	return message, nil
}

func readLength(r *bufio.Reader) (int, error) {
	c, err := r.ReadByte()
	for err == nil && isSpace(rune(c)) {
		c, err = r.ReadByte()
	}
	if err != nil {
		return 0, err
	}
	length := 0
	for digits := 0; err == nil && '0' <= c && c <= '9' && digits < maxLengthDigits; digits++ {
		if length = length*10 + int(c-'0'); length > MaxSize {
			return 0, tooLarge()
		}
		c, err = r.ReadByte()
	}
	if err == nil && c == '\r' {
		c, err = r.ReadByte()
	}
	if err != nil {
		return 0, withinFrame(err)
	}
	if c != '\n' || length == 0 {
		return 0, faultf(codeBadRequest, "a frame begins with a line that holds its length in bytes, from 1 to %d", MaxSize)
	}
	return length, nil
}

func withinFrame(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
