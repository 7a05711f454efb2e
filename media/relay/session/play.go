package session

import "time"

// Sound names a loop that the gateway can send.
type Sound string

// The sounds.
const (
	Music Sound = "music"
	// Ringback is followed by the code of a country (ISO 3166-1 alpha-2), if that is known.
	Ringback Sound = "ringback/"
	// Silence is sent only while neither peer has been heard, for one that waits for the first packet.
	Silence Sound = "silence"
)

// Format is a payload type of a peer's SDP. It is part of stored records.
type Format struct {
	PT   uint8  `cbor:"1,keyasint"`
	Name string `cbor:"2,keyasint"`
	Rate uint32 `cbor:"3,keyasint"` // of the RTP clock, in Hz; 0: no format

	Params string `cbor:"4,keyasint,omitempty" json:",omitempty"` // of AMR, as in a=fmtp
}

// Encoding returns the name of f for package codec.
func (f Format) Encoding() string {
	if f.Params == "" {
		return f.Name
	}
	return f.Name + ";" + f.Params
}

// Play is a sound that a peer gets in place of the other peer's audio.
type Play struct {
	Sound  Sound
	Format Format
	Yields bool `json:",omitempty"` // to audio of the other peer, unless that is silent
}

// MaxKeys bounds each list of keys.
const MaxKeys = 32

// Key is a DTMF key. A list repeats the latest ones, and its reader acts on each Number once.
type Key struct {
	Number   uint64 // ascending, from 1
	Digit    byte   // 0 to 9, *, # or A to D
	Duration time.Duration
	FromCore bool `json:",omitempty"`
}

// AppendKey returns a new list of the latest keys.
func AppendKey(keys []Key, k Key) []Key {
	n := len(keys)
	return append(keys[max(0, n+1-MaxKeys):n:n], k)
}
