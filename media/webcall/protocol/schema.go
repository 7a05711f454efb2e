package protocol

import "slices"

// The longest strings, in characters.
const (
	maxShort = 256
	maxToken = 2048
	maxBody  = 16384
)

// A simpleType converts between one field of a Message and the field's text.
type simpleType struct {
	// parse stores the value. An error completes a sentence that begins with the
	// name of the attribute or element.
	parse func(m *Message, s string) error
	// format returns valid text, made of at most limit characters of the field,
	// and whether the field is set.
	format func(m *Message, limit int) (s string, set bool)
}

type attribute struct {
	name     string
	value    simpleType
	required bool
}

// An element has either text, or children, or no content.
type element struct {
	name       string
	attributes []attribute
	text       *simpleType
	children   []choice // in order
}

// A choice is the place of one child, which is any one of the elements.
type choice struct {
	elements []element
	required bool
}

func required(name string, t simpleType) attribute { return attribute{name, t, true} }
func optional(name string, t simpleType) attribute { return attribute{name, t, false} }
func oneOf(elements ...element) choice             { return choice{elements, true} }
func maybe(e element) choice                       { return choice{[]element{e}, false} }

func leaf(name string, t simpleType, attributes ...attribute) element {
	return element{name: name, attributes: attributes, text: &t}
}

// schema holds the root elements.
var schema = newSchema()

func newSchema() map[Type]*element {
	var (
		seq    = required("seq", unsigned(func(m *Message) *uint32 { return &m.Seq }))
		call   = required("call", callID)
		code   = integer(100, 699, codeInternalError, func(m *Message) *int { return &m.Code })
		reason = optional("reason", text(maxShort, func(m *Message) *string { return &m.Reason }))
		retry  = optional("retry", unsigned(func(m *Message) *uint32 { return &m.Retry }))
		ticket = text(maxShort, func(m *Message) *string { return &m.Ticket })
		token  = optional("token", text(maxToken, func(m *Message) *string { return &m.Token }))
		backup = optional("backup", anyURI(func(m *Message) *string { return &m.Backup }))
		sdp    = leaf("sdp", text(maxBody, func(m *Message) *string { return &m.SDP }))
		line   = text(maxBody, func(m *Message) *string { return &m.Text })
	)
	roots := map[Type]*element{
		WebCall: {
			attributes: []attribute{
				call,
				optional("ticket", ticket),
				optional("visitor", text(maxToken, func(m *Message) *string { return &m.Visitor })),
				optional("resume", text(maxToken, func(m *Message) *string { return &m.Resume })),
			},
			children: slices.Concat([]choice{
				oneOf(
					leaf("group", text(maxShort, func(m *Message) *string { return &m.Group })),
					leaf("agent", anyURI(func(m *Message) *string { return &m.Agent })),
				),
				maybe(leaf("from", text(maxShort, func(m *Message) *string { return &m.From }))),
				maybe(leaf("subject", text(maxShort, func(m *Message) *string { return &m.Subject }))),
				maybe(leaf("page", text(maxShort, func(m *Message) *string { return &m.Page }))),
			}, fields(), []choice{
				oneOf(leaf("media", mediaList)),
				maybe(sdp),
			}),
		},
		Redirect: {attributes: []attribute{
			call,
			required("uri", anyURI(func(m *Message) *string { return &m.URI })),
			required("ticket", ticket),
			required("ttl", unsigned(func(m *Message) *uint32 { return &m.TTL })),
		}},
		Queue: {attributes: []attribute{
			call,
			required("position", positiveInteger(func(m *Message) *int { return &m.Position })),
			optional("eta", unsigned(func(m *Message) *uint32 { return &m.ETA })),
		}},
		Wait: {attributes: []attribute{call, required("code", code), token, backup}},
		OK: {
			attributes: []attribute{
				call, optional("agent", text(maxShort, func(m *Message) *string { return &m.Agent })),
				optional("answerer", text(maxShort, func(m *Message) *string { return &m.Answerer })), token, backup,
			},
			children: []choice{maybe(sdp)},
		},
		ACK:       {attributes: []attribute{call}, children: []choice{maybe(sdp)}},
		EndCall:   {attributes: []attribute{call, optional("code", code), reason}},
		Reject:    {attributes: []attribute{call, required("code", code), reason, retry}},
		Busy:      {attributes: []attribute{call, required("code", code), reason, retry}},
		KeepAlive: {attributes: []attribute{optional("call", callID)}},
		Media: {
			attributes: []attribute{call},
			children: []choice{oneOf(
				leaf("ice", text(maxShort, func(m *Message) *string { return &m.ICE })),
				sdp,
				leaf("frame", payload,
					required("kind", frameKind),
					required("pt", unsigned(func(m *Message) *uint8 { return &m.frame().PT })),
					required("ts", unsigned(func(m *Message) *uint32 { return &m.frame().TS })),
				),
			)},
		},
		Text: {attributes: []attribute{call, required("id", lineID), optional("lang", language)}, text: &line},
		DTMF: {attributes: []attribute{
			call, required("digit", digit), optional("ms", unsigned(func(m *Message) *uint16 { return &m.MS })),
		}},
		Error: {attributes: []attribute{
			optional("call", callID), required("code", code), reason,
			optional("ref", unsigned(func(m *Message) *uint32 { return &m.Ref })),
		}},
	}
	for name, root := range roots {
		root.name = string(name)
		root.attributes = append([]attribute{required("v", version), seq}, root.attributes...)
	}
	return roots
}

// fields returns one place for each answer of a form.
func fields() (places []choice) {
	for i := range MaxFields {
		name := text(MaxFieldName, func(m *Message) *string {
			if i == len(m.Fields) { // the parser reads the name first
				m.Fields = append(m.Fields, Field{})
			}
			return &m.Fields[i].Name
		})
		value := text(MaxFieldValue, func(m *Message) *string { return &m.Fields[i].Value })
		value.format = func(m *Message, _ int) (string, bool) {
			if i >= len(m.Fields) {
				return "", false
			}
			return truncate(m.Fields[i].Value, MaxFieldValue), true
		}
		places = append(places, maybe(leaf("field", value, required("name", name))))
	}
	return places
}

// frame returns m.Frame, which is created if need be.
func (m *Message) frame() *Frame {
	if m.Frame == nil {
		m.Frame = new(Frame)
	}
	return m.Frame
}
