//go:build conformance

package acceptance

import (
	"os"
	"testing"

	"bellwether/cscf/sipmsg/torture"
)

// corpus returns the published messages from the folder that CORPUS names.
func corpus(t *testing.T) []torture.Message {
	t.Helper()
	messages, err := torture.Published(os.Getenv("CORPUS"))
	if err != nil {
		t.Fatal(err)
	}
	return messages
}

// RFC 4475: each of the 49 published messages, over UDP from a sender that is
// not registered, has the same outcome as our own message of its class.
func TestCorpusFromAStranger(t *testing.T) {
	t.Parallel()
	tortureFromAStranger(t, corpus(t))
}

// RFC 4475: each of the 49 published messages, over a TCP connection of its
// own, has the same outcome as our own message of its class.
func TestCorpusOverTCP(t *testing.T) {
	t.Parallel()
	tortureOverTCP(t, corpus(t))
}

// RFC 4475: each of the 49 published messages, addressed to the home domain and
// sent by a registered phone, has the same outcome as our own message of its class.
func TestCorpusFromAPhone(t *testing.T) {
	t.Parallel()
	tortureFromAPhone(t, "corpus", corpus(t))
}
