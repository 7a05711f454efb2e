//go:build conformance

package sipmsg

import (
	"os"
	"testing"

	"bellwether/cscf/sipmsg/torture"
)

// RFC 4475: the parser accepts each published message and keeps its bytes, or
// refuses it with the expected status.
func TestCorpusMessages(t *testing.T) {
	messages, err := torture.Published(os.Getenv("CORPUS"))
	if err != nil {
		t.Fatal(err)
	}
	parseTorture(t, messages)
}
