package hss

import (
	"encoding/binary"
	"errors"
	"io"
)

// Numbers of RFC 6733 and TS 29.229.
const (
	vendor3GPP    = 10415
	applicationCx = 16777216

	flagRequest   = 0x80
	flagProxiable = 0x40

	commandCER = 257
	commandDWR = 280
	commandDPR = 282
	commandUAR = 300
	commandSAR = 301
	commandLIR = 302
	commandMAR = 303

	success                = 2001
	unsupported            = 3001
	firstRegistration      = 2001 // this one and the next are experimental results
	subsequentRegistration = 2002
	userUnknown            = 5001
	notRegistered          = 5003
)

// code is that of an AVP; those of 3GPP begin at 600.
type code uint32

const (
	avpUserName            code = 1
	avpHostIP              code = 257
	avpAuthApplication     code = 258
	avpVendorApplication   code = 260
	avpSession             code = 263
	avpOriginHost          code = 264
	avpSupportedVendor     code = 265
	avpVendor              code = 266
	avpResult              code = 268
	avpProduct             code = 269
	avpAuthState           code = 277
	avpOriginRealm         code = 296
	avpExperimental        code = 297
	avpExperimentalCode    code = 298
	avpPublicIdentity      code = 601
	avpServerName          code = 602
	avpCapabilities        code = 603
	avpMandatoryCapability code = 604
	avpUserData            code = 606
	avpAuthItems           code = 607
	avpAuthScheme          code = 608
	avpAuthenticate        code = 609
	avpAuthorization       code = 610
	avpAuthItem            code = 612
	avpItemNumber          code = 613
	avpAssignment          code = 614
)

func (c code) vendor() bool { return c >= 600 }

const (
	headerSize = 20
	maxMessage = 1 << 16
)

var errMalformed = errors.New("malformed Diameter message")

// message is one that came in.
type message struct {
	flags   byte
	command uint32
	ids     [12]byte // application, hop by hop, end to end: an answer has the same
	avps    []byte
}

func read(r io.Reader) (*message, error) {
	var h [headerSize]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(h[:]) & 0xffffff)
	if h[0] != 1 || size < headerSize || size > maxMessage {
		return nil, errMalformed
	}
	m := &message{flags: h[4], command: binary.BigEndian.Uint32(h[4:]) & 0xffffff, ids: [12]byte(h[8:]), avps: make([]byte, size-headerSize)}
	_, err := io.ReadFull(r, m.avps)
	return m, err
}

// find gives the content of the first AVP of that code, nil if there is none.
func (m *message) find(c code) []byte {
	for b := m.avps; len(b) >= 8; {
		size, header := int(binary.BigEndian.Uint32(b[4:])&0xffffff), 8
		if b[4]&0x80 != 0 {
			header = 12
		}
		if size < header || size > len(b) {
			return nil
		}
		if code(binary.BigEndian.Uint32(b)) == c {
			return b[header:size]
		}
		b = b[min(len(b), (size+3)&^3):]
	}
	return nil
}

// answer gives the bytes of an answer.
func (m *message) answer(a avps) []byte {
	b := binary.BigEndian.AppendUint32(nil, 1<<24|uint32(headerSize+len(a)))
	b = binary.BigEndian.AppendUint32(b, uint32(m.flags&flagProxiable)<<24|m.command)
	return append(append(b, m.ids[:]...), a...)
}

// avps are those of an answer, as bytes.
type avps []byte

func (a *avps) bytes(c code, data []byte) {
	flags, size := uint32(0x40), 8+len(data)
	if c.vendor() {
		flags, size = 0xc0, size+4
	}
	b := binary.BigEndian.AppendUint32(*a, uint32(c))
	b = binary.BigEndian.AppendUint32(b, flags<<24|uint32(size))
	if c.vendor() {
		b = binary.BigEndian.AppendUint32(b, vendor3GPP)
	}
	b = append(b, data...)
	*a = append(b, make([]byte, -size&3)...)
}

func (a *avps) text(c code, s string)   { a.bytes(c, []byte(s)) }
func (a *avps) number(c code, n uint32) { a.bytes(c, binary.BigEndian.AppendUint32(nil, n)) }

func (a *avps) group(c code, fill func(*avps)) {
	var in avps
	fill(&in)
	a.bytes(c, in)
}

// application says that this is Cx.
func (a *avps) application() {
	a.group(avpVendorApplication, func(g *avps) {
		g.number(avpVendor, vendor3GPP)
		g.number(avpAuthApplication, applicationCx)
	})
}

// experimental is a result of TS 29.229.
func (a *avps) experimental(result uint32) {
	a.group(avpExperimental, func(g *avps) {
		g.number(avpVendor, vendor3GPP)
		g.number(avpExperimentalCode, result)
	})
}
