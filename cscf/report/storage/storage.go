// Package storage is the report on the audio of mailboxes and attendants, from the node that
// serves them to alarms, plans and the admin API. It measures nothing and cannot fail.
package storage

// Usage has the fields of api.VoicemailStorage, which explains them, and converts to it.
type Usage struct {
	Bytes    int64    `cbor:"1,keyasint,omitempty"`
	Limit    int64    `cbor:"2,keyasint,omitempty"`
	ByDisk   bool     `cbor:"3,keyasint,omitempty"`
	Files    int      `cbor:"4,keyasint,omitempty"`
	Copies   int      `cbor:"5,keyasint,omitempty"`
	Nodes    []string `cbor:"14,keyasint,omitempty"`
	Uncopied int      `cbor:"7,keyasint,omitempty"`
	Missing  int      `cbor:"8,keyasint,omitempty"`
	Lost     int      `cbor:"9,keyasint,omitempty"`
	InMemory int64    `cbor:"10,keyasint,omitempty"`
	Error    string   `cbor:"11,keyasint,omitempty"`

	Unmailed   int    `cbor:"12,keyasint,omitempty"`
	EmailError string `cbor:"13,keyasint,omitempty"`

	FullMailboxes     []string `cbor:"15,keyasint,omitempty"`
	FillingMailboxes  []string `cbor:"16,keyasint,omitempty"`
	UnheardMailboxes  []string `cbor:"17,keyasint,omitempty"`
	ExpiringMailboxes []string `cbor:"18,keyasint,omitempty"`
}
