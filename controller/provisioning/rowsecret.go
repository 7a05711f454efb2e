package provisioning

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// hexColumns are the columns of hex digits, with how many they have.
var hexColumns = []struct {
	column
	digits int
}{{colMD5, 32}, {colSHA256, 64}, {colHA1, 32}, {colHA1B, 32}, {colK, 32}, {colOPc, 32}, {colOP, 32}, {colAMF, 4}}

var hexSeparators = strings.NewReplacer(":", "", "-", "")

// hex returns a value in lower case, without 0x and what separates groups of digits.
func (r *row) hex(c column) string {
	return strings.TrimPrefix(strings.ToLower(hexSeparators.Replace(compact(r.values[c]))), "0x")
}

// checkLeadingZeros refuses hex digits that a spreadsheet has taken for a number.
func (r *row) checkLeadingZeros() {
	for _, c := range hexColumns {
		// A spreadsheet keeps 15 digits of a number.
		if text := r.values[c.column]; isDigits(text) && len(text) < min(c.digits, 16) {
			r.fault("the column %s has %d of %d digits: a spreadsheet has dropped the zeros before them; %s", r.heading(c.column), len(text), c.digits, formatAsText)
		}
	}
}

func (r *row) hasHashes() bool {
	return r.values[colMD5]+r.values[colSHA256]+r.values[colHA1]+r.values[colHA1B] != ""
}

// setPassword gives u the hashes of the row's password, or else the row's hashes.
func (r *row) setPassword(u *api.SubscriberUpdate) {
	// The columns ha1_md5 and ha1_sha256 do not say which user name they are for, so
	// they are stored for both; the wrong one matches no phone's response.
	md5, sha256 := r.hex(colMD5), r.hex(colSHA256)
	full := api.Credentials{MD5: cmp.Or(r.hex(colHA1B), md5), SHA256: sha256}
	short := api.Credentials{MD5: cmp.Or(r.hex(colHA1), md5), SHA256: sha256}
	if r.values[colIMPI] != "" {
		full.MD5 = cmp.Or(full.MD5, short.MD5) // not Kamailio's table, so ha1 may be either
	}
	password := r.password()
	if password == "" {
		u.HA1, u.ShortHA1, u.KeepHashes = full, short, r.hasHashes()
		return
	}
	s := api.NewSubscriber{IMPI: u.IMPI, Realm: cmp.Or(u.Realm, RealmOf(u.IMPI))}
	if r.hasHashes() {
		Algorithms(nil).SetPassword(&s, password)
		for _, c := range []column{colMD5, colSHA256, colHA1, colHA1B} {
			switch r.hex(c) {
			case "", s.HA1.MD5, s.HA1.SHA256, s.ShortHA1.MD5, s.ShortHA1.SHA256:
			default:
				r.fault("%s has both a password and an HA1, and the column %s is not a hash of that password for this user and realm; give one of them", u.IMPI, r.heading(c))
				return
			}
		}
	}
	r.keep.SetPassword(&s, password)
	u.HA1, u.ShortHA1 = s.HA1, s.ShortHA1
	u.Fingerprints = r.keep.otherFingerprints(s, password)
}

var (
	// Western languages have no three accented letters in a row; Cyrillic, Greek and
	// Asian encodings that are read as Windows-1252 do.
	otherEncoding = regexp.MustCompile(`[^\x00-\x7f]{3}`)
	zeroFilled    = regexp.MustCompile(`^[1-9]\d{14}0+$`)
)

// password returns the password in NFC (RFC 7616 §4).
func (r *row) password() string {
	text, legacy := r.values[colPassword], r.cells[colPassword].Windows1252
	switch {
	case text == "":
	case strings.ContainsRune(text, utf8.RuneError), legacy && otherEncoding.MatchString(text):
		r.fault("the encoding of the password is neither UTF-8 nor Windows-1252; save the file as CSV UTF-8")
	case strings.ContainsFunc(text, unicode.IsControl):
		r.fault("the password has a line break, a tab or another control character; remove it")
	case legacy:
		r.warnings.Add("encoding", r.line, "the password is not UTF-8 and is read as Windows-1252; if that is wrong, save the file as CSV UTF-8")
	case encodedTwice(text):
		r.warnings.Add("encoding", r.line, "the password looks like UTF-8 that was opened as Windows-1252 and saved again; it is stored as it is written")
	case zeroFilled.MatchString(text), decimal.MatchString(text):
		r.warnings.Add("number", r.line, "the password looks like a number that a spreadsheet has changed; it is stored as it is written")
	case text != sheet.Trim(text):
		r.warnings.Add("spaces", r.line, "the password begins or ends with a space inside its quotes; the space is part of the password")
	}
	return norm.NFC.String(text)
}

// encodedTwice reports whether the characters of text are the bytes of other UTF-8.
func encodedTwice(text string) bool {
	if utf8.RuneCountInString(text) == len(text) {
		return false
	}
	bytes, err := charmap.Windows1252.NewEncoder().String(text)
	return err == nil && utf8.ValidString(bytes)
}

// usim returns the keys of the row, with an empty AMF if it has none; nil: no keys.
func (r *row) usim(impi string) *api.AKA {
	given := USIM{K: r.hex(colK), OPc: r.hex(colOPc), OP: r.hex(colOP), AMF: r.hex(colAMF)}
	if given == (USIM{}) {
		return nil
	}
	if _, err := AMF(given.AMF); err != nil {
		r.fault("AMF of the USIM of %s is malformed; write 4 hex digits, such as %s", impi, DefaultAMF)
		return nil
	}
	keys, err := given.Keys(impi)
	if err != nil {
		r.errs = append(r.errs, err)
		return nil
	}
	keys.AMF = given.AMF
	return keys
}
