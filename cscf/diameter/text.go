package diameter

import "strconv"

// maxShown is how many bytes of a text AVP are shown.
const maxShown = 512

// Name returns the abbreviation of the command, such as UAR or UAA.
func (m *Message) Name() string {
	name := commands[m.Command].abbreviation
	if name == "" {
		name = strconv.Itoa(int(m.Command))
	}
	if m.IsRequest() {
		return name + "R"
	}
	return name + "A"
}

// String returns a line with the command and the result, and a line for each AVP.
// Secrets are hidden, and of binary data only the length is shown.
func (m *Message) String() string {
	b := append(make([]byte, 0, 1024), m.Name()...)
	if !m.IsRequest() {
		b = append(append(b, ' '), m.Result().String()...)
	}
	return string(m.appendText(append(b, "\r\n"...), ""))
}

func (l AVPs) appendText(b []byte, indent string) []byte {
	for _, a := range l {
		b = append(append(append(b, indent...), a.Attribute.String()...), ':')
		switch format := dictionary[a.Attribute].format; {
		case format == grouped && len(indent) < 2*maxDepth:
			b = a.Group().appendText(append(b, "\r\n"...), indent+"  ")
			continue
		case format == secret:
			b = append(b, " (hidden)"...)
		case format == text:
			b = appendPrintable(append(b, ' '), a.Data)
		case format == framedAddress:
			b = AVPs{a}.FramedAddress().AppendTo(append(b, ' '))
		case format == unsigned32:
			b = strconv.AppendUint(append(b, ' '), uint64(a.Uint32()), 10)
		default:
			b = append(strconv.AppendInt(append(b, " ("...), int64(len(a.Data)), 10), " bytes)"...)
		}
		b = append(b, "\r\n"...)
	}
	return b
}

// Printable is Text for people: cut to 512 bytes, with ? for all but printable ASCII.
func (l AVPs) Printable(attr Attribute) string { return string(appendPrintable(nil, l.Bytes(attr))) }

func appendPrintable(b, text []byte) []byte {
	for _, c := range text[:min(len(text), maxShown)] {
		if c < ' ' || c > '~' {
			c = '?'
		}
		b = append(b, c)
	}
	return b
}
