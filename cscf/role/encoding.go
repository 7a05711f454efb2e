package role

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Encoding is the form of a [Query] on a link. A request of type [None] is the name alone.
type Encoding int

// A new query uses CBOR. The others keep the bytes of released queries. A role can have only one
// handler without a name on the wire.
const (
	CBOR       Encoding = iota // the name, a space and CBOR
	UnixCBOR                   // the same with times in whole seconds
	JSON                       // the name, a space and JSON
	Words                      // the name and a string, or the strings of a struct, with spaces between; the reply is JSON
	JSONMember                 // {"name":JSON}
	BareJSON                   // JSON without the name
	BareBytes                  // a []byte without the name
)

type format struct {
	prefix, suffix string // of a request
	request, reply codec
}

// codec converts pointers.
type codec struct {
	marshal   func(any) ([]byte, error)
	unmarshal func([]byte, any) error
}

var (
	cborEncoder, _ = cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode()
	cborDecoder, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode() // SIP text need not be UTF-8

	jsonCodec = codec{json.Marshal, json.Unmarshal}
	noneCodec = codec{func(any) ([]byte, error) { return nil, nil }, func([]byte, any) error { return nil }}
	codecs    = [...]codec{
		CBOR: {cborEncoder.Marshal, cborDecoder.Unmarshal}, UnixCBOR: {cbor.Marshal, cborDecoder.Unmarshal},
		JSON: jsonCodec, Words: jsonCodec, JSONMember: jsonCodec, BareJSON: jsonCodec,
		BareBytes: {
			func(v any) ([]byte, error) { return *v.(*[]byte), nil },
			func(b []byte, v any) error { *v.(*[]byte) = b; return nil },
		},
	}
)

func (s Spec) format(request, reply any) format {
	f := format{prefix: s.Name + " ", request: codecs[s.Encoding], reply: codecs[s.Encoding]}
	switch s.Encoding {
	case Words:
		f.request = codec{marshalWords, unmarshalWords}
	case JSONMember:
		f.prefix, f.suffix = `{"`+s.Name+`":`, "}"
	case BareJSON, BareBytes:
		f.prefix = ""
	}
	if _, none := request.(*None); none {
		f.prefix, f.suffix, f.request = s.Name, "", noneCodec
	}
	if _, none := reply.(*None); none {
		f.reply = noneCodec
	}
	return f
}

func wordsOf(pointer any) (words []reflect.Value) {
	v := reflect.ValueOf(pointer).Elem()
	if v.Kind() == reflect.String {
		return []reflect.Value{v}
	}
	for i := range v.NumField() {
		words = append(words, v.Field(i))
	}
	return words
}

func marshalWords(v any) ([]byte, error) {
	var texts []string
	for _, word := range wordsOf(v) {
		texts = append(texts, word.String())
	}
	return []byte(strings.Join(texts, " ")), nil
}

func unmarshalWords(b []byte, v any) error {
	words := wordsOf(v)
	for i, text := range strings.SplitN(string(b), " ", len(words)) {
		words[i].SetString(text)
	}
	return nil
}
