package document

import "fmt"

// SummaryType is the media type of a message summary.
const SummaryType = "application/simple-message-summary"

// Summary counts the voice messages of a mailbox. Its CBOR is stored, and on the wire.
type Summary struct {
	New int `cbor:"1,keyasint,omitempty"`
	Old int `cbor:"2,keyasint,omitempty"`
}

// Empty reports whether there is no message.
func (s Summary) Empty() bool { return s == Summary{} }

// Body returns a message summary (RFC 3842 §5.2). The message key of many phones dials the account.
func (s Summary) Body(account string) []byte {
	waiting := "no"
	if s.New > 0 {
		waiting = "yes"
	}
	return fmt.Appendf(nil, "Messages-Waiting: %s\r\nMessage-Account: %s\r\nVoice-Message: %d/%d (0/0)\r\n", waiting, account, s.New, s.Old)
}
