package sms

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"regexp"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

const maxInflated = 128 << 10 // bytes

// These patterns ignore boundaries and nesting, which a handset may read otherwise than we would.
var (
	smsType = regexp.MustCompile(`(?i)vnd\.3gpp2?\.sms`)
	smsPart = regexp.MustCompile(`(?i)(^|[\r\n])[ \t]*(content-type|c)\s*:([^\r\n]|\r?\n[ \t])*vnd\.3gpp2?\.sms`)
)

// Disguised reports whether a request may hold a short message in a form that the centre does not
// read: in a part of its body, encoded, with an unusual Content-Type, or by another method than MESSAGE.
func Disguised(m *sipmsg.Message) bool {
	for kind := range m.Values(sipmsg.ContentType) {
		switch kind = strings.ToLower(kind); {
		case strings.Contains(kind, ".sms") && smsType.MatchString(kind):
			if !IsRelay(m) || len(codings(m)) > 0 {
				return true
			}
		case strings.HasPrefix(kind, "multipart"), strings.HasPrefix(kind, "message"):
			body, readable := decoded(m)
			if !readable {
				return m.Method() == "MESSAGE"
			}
			if bytes.Contains(bytes.ToLower(body), []byte(".sms")) && smsPart.Match(body) {
				return true
			}
		}
	}
	return false
}

// codings lists what has been applied to a body.
func codings(m *sipmsg.Message) []string {
	all := slices.AppendSeq(slices.Collect(m.Values(sipmsg.ContentEncoding)), m.Named("Content-Transfer-Encoding"))
	return slices.DeleteFunc(all, func(coding string) bool {
		return slices.Contains([]string{"identity", "binary", "8bit", "7bit"}, strings.ToLower(coding))
	})
}

func decoded(m *sipmsg.Message) (body []byte, ok bool) {
	var r io.Reader
	var err error
	switch strings.ToLower(strings.Join(codings(m), ",")) {
	case "":
		return m.Body(), true
	case "gzip":
		r, err = gzip.NewReader(bytes.NewReader(m.Body()))
	case "deflate":
		r, err = zlib.NewReader(bytes.NewReader(m.Body()))
	default:
		return nil, false
	}
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(r, maxInflated))
	}
	return body, err == nil && len(body) < maxInflated
}
