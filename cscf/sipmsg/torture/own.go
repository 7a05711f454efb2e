package torture

import (
	"fmt"
	"strings"
)

const (
	invite   = "INVITE sip:desk@north.example SIP/2.0"
	options  = "OPTIONS sip:desk@north.example SIP/2.0"
	register = "REGISTER sip:north.example SIP/2.0"

	sdp = "v=0\r\no=- 61 1 IN IP4 198.51.100.61\r\ns=-\r\nc=IN IP4 198.51.100.61\r\nt=0 0\r\n" +
		"m=audio 41000 RTP/AVP 8 96\r\na=rtpmap:96 telephone-event/8000\r\nm=video 41002 RTP/AVP 97\r\na=rtpmap:97 VP8/90000\r\n"

	// tokenMethod has every character of a token that is not a letter (RFC 3261 §25.1).
	tokenMethod = "~Ring'9876543210`me+_*!%up.-"
	// markedUser has every mark and every user-unreserved character.
	markedUser = "(room)7-b_c.d!e~f*g'h/i?j;;k,l$m+n=o&"
)

// own has a template for each class. Bytes that an editor or git could change
// are written as escapes.
var own = map[string]template{
	"white-space": {
		start: "INVITE sip:porter@gate-house.north.example;wing SIP/2.0",
		headers: []string{
			"vIA\t:  SIP /\r\n  2.0  /\tUDP\r\n\t198.51.100.61;branch=no-cookie-61",
			"content-length  : {length}",
			"FROM  :\t\"Back\\\\slash \\\"Quote\"     <sip:visitor@south.example>\r\n ;\r\n   tag  =\tspaced-f",
			"tO  :\r\n   sip:porter@gate-house.north.example  ;  tag =   spacedT",
			"Route:\r\n\t<sip:relay.north.example;floor=3;lr;side-door>",
			"CSEQ: 00041\r\n\tINVITE",
			"X-Separators: ,;,,;;;,",
			"mAX-fORWARDs: 00052",
			"v:   SIP /  2.0 / TCP    hall.south.example  ;\r\n branch =  z9hG4bK.hall ,\r\n" +
				"  SIP   / 2.0  /  UDP 10.61.0.254  ;  branch=\r\n   z9hG4bK.yard",
			"s  :",
			"X-Wrapped:    first half\r\n   and second half",
			"m:\"\\\"Lobby\\\" phone\"  <sip:visitor@lobby.south.example> ; colour =\r\n    green ;\r\n cordless ; q =  0.25",
		},
		body: sdp,
	},
	"every-character": {
		start: tokenMethod + " sip:" + markedUser + ":k,e$y+=&(-_.!~*')@north.example SIP/2.0",
		headers: []string{
			"Max-Forwards: 255",
			"Call-ID: {w}[o]?r/d\"\\:<a>(b)@~'`+_*!%Qx.-",
			"From: a-.!% b*_+ c`'~ <sip:visitor@south.example>;~'`+_*!%.-key=\"\u03ba\u03b1\u03bb\u03b7\u03bc\u03ad\u03c1\u03b1\";tag=~f'7`1+_*!%.-",
			"To: \"nul\\\x00 bell\\\a delete\\\x7f\" <sip:" + markedUser + "@north.example>",
			"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK~'`+_*%41!.-",
			"X~'`+_*!%.-Greeting:\ufeff\u3053\u3093\u306b\u3061\u306f",
		},
	},
	"escaped-uris": {
		start: "INVITE sip:tel%3Adesk%40west.example@north.example SIP/2.0",
		headers: []string{
			"i: call.escaped-uris@south.example",
			"From: <sip:a%20guest%20of%20ours@south.example>;tag=f71",
			"To: sip:d%65s%6B@north.example",
			"Contact:\r\n <sip:vi%73itor@lobby.south.example;%6F%62;fl%6For=t%6Fp%25%32%30>",
			"C: application/sdp",
		},
		body: sdp,
	},
	"escaped-nul": {
		start: register,
		headers: []string{
			"From: sip:before%00after@north.example;tag=f71",
			"To: sip:before%00after@north.example",
			"Contact: <sip:%00%00%00@lobby.south.example>",
			"Contact: <sip:%00@lobby.south.example>",
			"L:0",
		},
	},
	"percent-outside-uris": {
		start: "%52EGI%53TER sip:bindings.north.example SIP/2.0",
		headers: []string{
			"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK100%sure",
			"From: \"%41%Q\" <sip:desk@north.example>;tag=f71",
			"To: \"%41%Q\" <sip:desk@north.example>",
			"Contact: <sip:first@lobby.south.example>",
			"Cont%61ct: <sip:second@lobby.south.example>",
			"Contact: <sip:third@lobby.south.example>",
			"l: 0",
		},
	},
	"name-touches-bracket": {start: options, headers: []string{"From: Visitor<sip:visitor@south.example>;tag=f71", "l: 0"}},
	"long-values": {
		start: invite,
		headers: append(manyVias(),
			"F: sip:"+long("visitor", 18)+"@south.example;tag="+long("71", 80)+";"+long("key", 35)+"="+long("value", 22)+";"+long("flag", 28),
			"To: \""+long("Front desk ", 10)+"\"<sip:desk@north.example:7100;wing="+long("east", 24)+";"+long("floor", 22)+"=3;"+long("lift", 26)+">",
			"Call-ID: call."+long("long-values.", 13),
			"X-"+long("Name", 22)+": "+long("text", 24)+"; "+long("key", 33)+" = "+long("value", 20),
			"Contact: <sip:"+long("visitor", 18)+"@lobby.south.example>",
			"l: {length}",
		),
		body: sdp,
	},
	"two-requests": {
		start: register,
		headers: []string{
			"I: call.two-requests@south.example",
			"From: sip:night.shift@north.example;tag=f71",
			"To: sip:night.shift@north.example",
			"Contact: sip:night.shift@lobby.south.example",
		},
		// An empty line, a request whose SDP is malformed, and three bytes more.
		after: "\r\n" + string(template{
			start:   invite,
			headers: []string{"t: sip:desk@north.example"},
			body:    strings.Replace(sdp, "c=", "c =", 1),
			after:   "x\r\n",
		}.render("second-request")),
	},
	"semicolon-in-user": {
		start:   "OPTIONS sip:desk;for=guest%40west.example@north.example SIP/2.0",
		headers: []string{"Max-Forwards: 2", "Accept: text/plain, application/pidf+xml,\r\n    application/sdp,\r\n    multipart/related", "l: 0"},
	},
	"via-transports": {
		start: options,
		headers: []string{
			"Call-ID:   call.via-transports@south.example",
			"Via: SIP/2.0/UDP lobby.south.example;branch=z9hG4bK.via-transports",
			"Via: SIP/2.0/TCP hall.south.example;branch=z9hG4bK.hall",
			"Via: SIP/2.0/PIGEON loft.south.example;branch=z9hG4bK.loft",
			"Via: SIP/2.0/TLS vault.south.example;branch=z9hG4bK.vault",
			"Via: SIP/2.0/SCTP yard.south.example;branch=z9hG4bK.yard",
		},
	},
	"binary-multipart": {
		start: "MESSAGE sip:archive@north.example SIP/2.0",
		headers: []string{
			"Route: <sip:127.0.0.1:5090>",
			"Via: SIP/2.0/UDP 127.0.0.1:5072;branch=z9hG4bK--binary--multipart--;rport",
			"Call-ID: Y2FsbA..@YmluYXJ5LW11bHRpcGFydA..",
			"Date: Tue, 03 Feb 2026 09:30:00 GMT",
			"User-Agent: Lobby.phone/3.1 (wall mounted)",
			"Identity: " + long("c2ln/bmVk+", 17) + "A=",
			"Content-Type: multipart/mixed;boundary=cut-here",
			"Content-Transfer-Encoding: binary",
		},
		body: "--cut-here\r\nContent-Type: text/plain\r\n\r\nThe scan follows.\r\n" +
			"--cut-here\r\nContent-Type: application/octet-stream\r\nContent-Transfer-Encoding: binary\r\n\r\n" +
			everyByte() + "\r\n--cut-here--\r\n",
	},
	"utf8-reason":  {start: "SIP/2.0 200 + 0 = (10*10) * 2, \u03cc\u03bb\u03b1 \u03ba\u03b1\u03bb\u03ac - \u597d", body: sdp},
	"empty-reason": {start: "SIP/2.0 100 "},

	"empty-parameters": {
		start:   invite,
		headers: []string{"Contact: \"Lobby\" <sip:visitor@lobby.south.example>;;;", "Via: SIP/2.0/UDP 198.51.100.61;;;,,;,"},
		body:    sdp,
	},
	"length-beyond-body": {start: invite, headers: []string{"Content-Length: 7000"}, body: sdp},
	"negative-length":    {start: invite, headers: []string{"CSeq: 0 INVITE", "Max-Forwards: 253", "Content-Length: -{length}"}, body: sdp},
	"request-overflow": {
		start: register,
		headers: []string{
			"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK.request-overflow",
			"CSeq: 18446744073709551657 REGISTER", // 2^64 + 41
			"Max-Forwards: 326",
			"Contact: <sip:desk@lobby.south.example>\r\n ;expires=777777777777777",
			"Expires: " + long("7", 110),
		},
	},
	"response-overflow": {
		start: "SIP/2.0 503 Try Later",
		headers: []string{
			"Via: SIP/2.0/TCP lobby.south.example;received=198.51.100.61;branch=z9hG4bK.response-overflow",
			"Warning: 39900 north.example \"Closed for the night\"",
			"Retry-After: " + long("8", 30),
			"CSeq: " + long("6", 24) + " OPTIONS",
		},
	},
	"unclosed-quote": {
		start:   invite,
		headers: []string{"Via: SIP/2.0/UDP 198.51.100.61:5050;branch=z9hG4bK.unclosed-quote", "To: \"Front desk <sip:desk@north.example>"},
		body:    sdp,
	},
	"bracketed-request-uri":  {start: "INVITE <sip:desk@north.example> SIP/2.0", headers: []string{"Via: SIP/2.0/UDP 198.51.100.61"}, body: sdp},
	"space-in-request-uri":   {start: "INVITE sip:desk@north.example; wing=east SIP/2.0", headers: []string{"To: sip:desk@north.example;tag=t-2-6", "CSeq: 2147483000 INVITE"}, body: sdp},
	"double-spaces":          {start: "INVITE  sip:desk@north.example  SIP/2.0", body: sdp},
	"trailing-spaces":        {start: options + "   ", headers: []string{"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK.trailing-spaces"}},
	"headers-in-request-uri": {start: "INVITE sip:desk@north.example?Route=%3Csip:detour.west.example%3E SIP/2.0", body: sdp},
	"local-time-date":        {start: invite, headers: []string{"Date: Tue, 03 Feb 2026 10:30:00 CET"}, body: sdp},
	"bare-contact-with-headers": {
		start:   register,
		headers: []string{"Contact: sip:desk@lobby.south.example?Route=%3Csip:detour.west.example%3E", "l: 0"},
	},
	"spaces-in-brackets":        {start: options, headers: []string{"From: \"Guest, A\" <sip:visitor@south.example>;tag=f71", "To: \"Desk, Front\" <  sip:desk@north.example >"}},
	"unquoted-comma":            {start: options, headers: unquotedCommas},
	"unquoted-comma-unfinished": {start: options, headers: unquotedCommas, unfinished: true},
	"unknown-version": {
		start:   "OPTIONS sip:desk@north.example SIP/3.1",
		headers: []string{"Via:   SIP/3.1/UDP lobby.south.example;branch=z9hG4bK.unknown-version", "To:   F. Desk <sip:desk@north.example>"},
	},
	"cseq-mismatch": {start: options, headers: []string{"CSeq: 41 INVITE"}},
	"cseq-mismatch-unknown-method": {
		start:   "KNOCK sip:desk@north.example SIP/2.0",
		headers: []string{"CSeq: 41 INVITE", "l: {length}"},
		body:    "v=0\r\no=- 61 1 IN IP4 198.51.100.61\r\nm=audio 41000 RTP/AVP 8\r\n",
	},
	"status-overflow": {start: "SIP/2.0 4294967496 Would Wrap To 200"},

	"cookie-only-branch": {start: options, headers: []string{"Max-Forwards: 4", "Via: SIP/2.0/UDP 198.51.100.61;branch=z9hG4bK"}},

	"missing-headers":   {start: invite, headers: []string{"l: {length}"}, omit: []string{"From", "To", "Call-ID", "Max-Forwards", "Contact"}, body: sdp},
	"unknown-scheme":    {start: "OPTIONS pneumaticTube:thirdfloor SIP/2.0", headers: []string{"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK.unknown-scheme"}},
	"unroutable-scheme": {start: "OPTIONS iris.lwz://198.51.100.62:715 SIP/2.0", headers: []string{"Via: SIP/2.0/TCP lobby.south.example;branch=z9hG4bK.unroutable-scheme"}},
	"foreign-schemes-in-register": {
		start:   register,
		headers: []string{"From: <https://south.example/guests>;tag=f71", "To: room:7041", "Contact: <badge:Night_Porter>"},
	},
	"unknown-options": {
		start: options,
		headers: []string{
			"Via: SIP/2.0/TLS lobby.south.example;branch=z9hG4bK.unknown-options",
			"Proxy-Require: valetParking, lateCheckout",
			"Require: seaView, extraPillow",
		},
	},
	"unknown-body-type": {start: invite, headers: []string{"Content-Type: application/x-floor-plan"}, body: "<floor number=\"3\">\r\n <room/>\r\n</floor>\r\n"},
	"unknown-auth-scheme": {
		start: register,
		headers: []string{
			"Via: SIP/2.0/TCP 198.51.100.61;branch=z9hG4bK.unknown-auth-scheme",
			"Authorization: SecretKnock rhythm=two-then-one",
			"Content-Length:0",
		},
	},
	"repeated-single-headers": {
		start: invite,
		headers: []string{
			"Call-ID: call.repeated-single-headers@south.example", "From: <sip:visitor@south.example>;tag=f71",
			"Max-Forwards: 70", "To: <sip:desk@north.example>", "CSeq: 41 INVITE", "Contact: <sip:visitor@lobby.south.example>",
			"To: <sip:porter@north.example>", "Max-Forwards: 12", "Contact: <sip:courier@yard.west.example>",
			"From: <sip:courier@west.example>;tag=f72", "Call-ID: another@west.example", "CSeq: 42 INVITE",
		},
		body:  sdp,
		after: "\r\n",
	},
	"two-lengths": {
		start:   options,
		headers: []string{"Content-Length: 17", "Content-Type: text/plain", "Content-Length: 4"},
		body:    "Neither length is the length of this body.\r\n\r\n",
	},
	"broadcast-via": {
		start: "SIP/2.0 200 OK",
		headers: []string{
			"Via: SIP/2.0/UDP 198.51.100.61;branch=z9hG4bK.broadcast-via",
			"Via: SIP/2.0/UDP 127.255.255.255;branch=z9hG4bK.everybody", // the broadcast address of the loopback network
		},
		body: sdp,
	},
	"no-hops-left": {start: options, headers: []string{"Max-Forwards: 0"}},
	// These two register the same URI for the same user: the second replaces the first.
	"contact-header-parameter": {
		start:   register,
		headers: []string{"From: sip:kiosk@north.example;tag=f71", "To: sip:kiosk@north.example", "Contact: sip:+442079460123@trunk.south.example;cordless"},
	},
	"contact-uri-parameter": {
		start:   register,
		headers: []string{"From: sip:kiosk@north.example;tag=f72", "To: sip:kiosk@north.example", "Contact: <sip:+442079460123@trunk.south.example;cordless>"},
	},
	"contact-with-headers": {start: register, headers: []string{"M: <sip:desk@lobby.south.example?Route=%3Csip:detour.west.example%3E>", "L:0"}},
	"accept-without-sdp":   {start: invite, headers: []string{"Accept: image/x-floor-plan"}, body: sdp},

	"rfc2543-invite": {
		start: "INVITE sip:FrontDesk@north.example SIP/2.0",
		headers: []string{
			"Record-Route: <sip:FrontDesk@north.example;maddr=relay.north.example>",
			"To: sip:+442079460456@relay.north.example;user=phone",
			"From: <sip:+442079460123@trunk.south.example;user=phone>",
			"Via: SIP/2.0/UDP trunk.south.example",
		},
		omit: []string{"Max-Forwards", "Contact", "Content-Length"},
		body: sdp,
	},
}

var unquotedCommas = []string{
	"To:    Desk, Front <sip:desk@north.example>",
	"From:  Guest, Late <sip:visitor@south.example>;tag=f71",
	"Max-Forwards:    70",
	"l: 0",
}

func long(s string, times int) string { return strings.Repeat(s, times) }

// manyVias returns 34 Via lines with the header's name in many spellings. Only
// the last has a branch.
func manyVias() []string {
	spellings := []string{"Via:", "VIA:", "v:", "via :", "V:", "vIa:", "v  : ", "ViA:", "V : ", "viA:", "Via  :", "VIa:", "vIA:"}
	var lines []string
	for i := range 33 {
		lines = append(lines, fmt.Sprintf("%s SIP/2.0/TCP hop-%d.south.example", spellings[i%len(spellings)], i+1))
	}
	return append(lines, "Via: SIP/2.0/TCP lobby.south.example;received=198.51.100.61;branch="+long("stem", 55))
}

// everyByte returns the bytes 0 to 255: NUL, bare CR and LF, and invalid UTF-8.
func everyByte() string {
	b := make([]byte, 256)
	for i := range b {
		b[i] = byte(i)
	}
	return string(b)
}
