package provisioning

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"bellwether/controller/provisioning/sheet"
)

// The names of colPassword. In the export of a PBX, a plain password beside the phone's is the
// PIN of the mailbox, or the login of a web page.
var (
	plainPasswords = []string{"password", "passwd", "pwd", "pw", "pass"}
	// The first sipPasswords are equals; of the others, the earlier one wins.
	phonePasswords = []string{
		"secret", "sip password", "auth password", "phone password", "sip secret", "sip auth password", "authentication password",
		"registration password", "device password", "sip pass", "sip passwd", "sip pwd", "auth pass", "auth pwd",
	}
)

const sipPasswords = 3

// The ranks of a password's column, below those of phonePasswords.
const (
	rankPIN = iota - 1
	rankPlain
)

var (
	aboutMailbox = regexp.MustCompile(`(?i)\b(voice ?mail|vm|mailbox|web|portal)\b|^\s*pin\b`)
	aboutPhone   = regexp.MustCompile(`(?i)^\s*(sip|phone|device)\b`)
)

// rankOf tells which of two columns with one meaning is used. A remark in brackets counts,
// as in "Password (voicemail)".
func rankOf(c column, heading string) int {
	_, remark, _ := strings.Cut(heading, "(")
	i := slices.IndexFunc(phonePasswords, func(name string) bool { return sheet.Fold(name) == sheet.Fold(heading) })
	switch {
	case c != colPassword:
		return rankPlain
	case aboutPhone.MatchString(remark):
		return len(phonePasswords)
	case aboutMailbox.MatchString(remark):
		return rankPIN
	case i >= 0:
		return len(phonePasswords) - max(0, i+1-sipPasswords)
	}
	return rankPlain
}

// passwordColumns are the columns of a table that have a password's name.
type passwordColumns struct {
	h     *header
	all   []int
	ranks []int
	best  int // the highest rank
}

func passwordColumnsOf(h *header) passwordColumns {
	p := passwordColumns{h: h}
	for i, name := range h.Names {
		if c, known := h.Column(i); known && c == colPassword {
			p.all, p.ranks = append(p.all, i), append(p.ranks, rankOf(c, name))
			p.best = max(p.best, rankOf(c, name))
		}
	}
	return p
}

// apply takes a PIN out of a record, and skips one that has no other secret. Where the phone's
// column is empty throughout, only digits in the plain one are taken for a PIN.
func (p passwordColumns) apply(r *record, cells []sheet.Cell) {
	refused := -1
	for n, i := range p.all {
		if i >= len(cells) || cells[i].Text == "" {
			continue
		}
		used := i == p.h.Index[colPassword]
		isPIN := p.ranks[n] == rankPIN || p.ranks[n] == rankPlain && p.best > rankPlain && isDigits(sheet.Trim(sheet.Literal(cells[i].Text)))
		if used && isPIN {
			r.cells[colPassword] = sheet.Cell{}
		}
		if isPIN || !used {
			refused = i
		}
	}
	if refused >= 0 && !r.hasSecret() {
		r.skip = fmt.Sprintf("it has no password for the phone, and the column %s counts as a PIN or a login (if it is the phone's, name only that column secret)", p.h.Heading(refused))
	}
}

func (r *record) hasSecret() bool {
	return slices.ContainsFunc([]column{colPassword, colMD5, colSHA256, colHA1, colHA1B, colK}, func(c column) bool {
		text := sheet.Trim(r.cells[c].Text)
		return text != "" && !sheet.NoValue(text)
	})
}
