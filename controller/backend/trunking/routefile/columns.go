package routefile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// column is a meaning that a column of a file can have.
type column int

const (
	colCountry column = iota
	colCode
	colPrefix
	colArea

	colIncoming
	colFromTrunk
	colTrunk
	colUser
	colVoicemail
	colSubscribers
	colBlock
	colPriority
	colWeight
	colRing
	colStrip
	colPrepend
	colClass

	unknown column = -1
)

type header = sheet.Header[column]

var format = sheet.Format[column]{
	Names: [][]string{
		colCountry: {"country code", "cc", "country prefix", "country calling code", "country dial code"},
		colCode: {"code", "codes", "dial code", "dial codes", "dialing code", "dialling code", "calling code", "dial prefix", "dialing prefix",
			"dialling prefix", "destination code", "destination prefix", "destination prefixes", "dest code", "number prefix", "numbering plan", "e164"},
		colPrefix:      {"prefix", "prefixes", "match", "number"},
		colArea:        {"area code", "area codes", "city code", "city codes", "ndc"},
		colIncoming:    {"incoming"},
		colFromTrunk:   {"from trunk"},
		colTrunk:       {"trunk", "to trunk", "trunk name"},
		colUser:        {"user", "users"},
		colVoicemail:   {"voicemail", "mailbox"},
		colSubscribers: {"subscribers"},
		colBlock:       {"block", "blocked", "barred", "deny", "denied", "reject", "blacklist", "blacklisted"},
		colPriority:    {"priority", "prio"},
		colWeight:      {"weight"},
		colRing:        {"ring", "ring seconds", "ring time"},
		colStrip:       {"strip", "strip digits"},
		colPrepend:     {"prepend", "prepend digits"},
		colClass:       {"class"},
	},
	Keys:  []column{colPrefix, colCode, colCountry},
	IsKey: regexp.MustCompile(`^['(+]*\d|^(?i:ext) `).MatchString,
}

// table reads the rows below a header.
type table struct {
	*header
	columns []column // of each name
	prefix  prefixColumns
	values  []string // of the last row, for each name
}

func newTable(h *header) (*table, error) {
	if faults := h.Resolve(); len(faults) > 0 {
		return nil, faults[0]
	}
	// A column "country" mostly has names, but it may have the codes.
	if i := slices.IndexFunc(h.Names, func(name string) bool { return sheet.Fold(name) == "country" }); i >= 0 && !h.Has(colCountry, colArea) {
		h.Index[colCountry] = i
	}
	t := &table{header: h, columns: slices.Repeat([]column{unknown}, len(h.Names)), prefix: newPrefixColumns(h), values: make([]string, len(h.Names))}
	for c, i := range h.Index {
		t.columns[i] = c
	}
	// To ignore a column such as "is blocked" would send calls where they must not go.
	for i, name := range h.Names {
		for _, c := range []column{colBlock, colTrunk, colPriority, colStrip, colPrepend} {
			if own := format.Names[c][0]; t.columns[i] == unknown && !h.Has(c) && strings.Contains(sheet.Fold(name), own) {
				return nil, fmt.Errorf("there is no column %q; write %s, or a name without that word to have it ignored", name, own)
			}
		}
	}
	return t, nil
}

// looksLikeRoute reports whether a row has a number as its prefix, and is no "label: value" of a title.
func (t *table) looksLikeRoute(cells []sheet.Cell) bool {
	key, at := t.Key(cells)
	if !isDigits(strings.TrimPrefix(key, "+")) || isRemark(cells) {
		return false
	}
	return at == 0 || len(cells) >= len(t.Names) && cells[len(t.Names)-1].Text != "" && !strings.HasSuffix(cells[at-1].Text, ":")
}

// route fills t.values, and returns the route of a row without its match.
func (t *table) route(row sheet.Row) (api.Route, error) {
	r, saysBlocked := api.Route{Line: row.Line}, -1
	clear(t.values)
	for i, cell := range row.Cells[:min(len(row.Cells), len(t.columns))] {
		c := t.columns[i]
		if c == unknown {
			if strings.EqualFold(cell.Text, "blocked") || strings.EqualFold(cell.Text, "barred") {
				saysBlocked = i
			}
			continue
		}
		text := sheet.Unescape(sheet.Trim(sheet.Literal(cell.Text)))
		if digits, marked := strings.CutPrefix(text, "'"); marked && isDigits(digits) {
			text = digits // the apostrophe that keeps leading zeros in a spreadsheet
		}
		isName := c == colTrunk || c == colFromTrunk || c == colUser || c == colVoicemail
		switch {
		case text == "", text == "NULL", text == `\N`, text == "NaN", !isName && sheet.NoValue(text):
			continue
		case sheet.FormulaError(text):
			return r, fmt.Errorf("the column %s has a spreadsheet's error mark in place of a value; correct the formula, or empty the cell", t.Heading(i))
		}
		t.values[i] = text
		if err := set(&r, c, text); err != nil {
			return r, fmt.Errorf("%s is %.40q; %w", format.Names[c][0], text, err)
		}
	}
	if saysBlocked >= 0 && !t.Has(colBlock) {
		return r, fmt.Errorf("column %d says that this prefix is blocked; add a column block with yes, or remove the row", saysBlocked+1)
	}
	return r, nil
}

func set(r *api.Route, c column, text string) (err error) {
	switch c {
	case colIncoming:
		r.Incoming, err = boolean(text)
	case colFromTrunk:
		r.FromTrunk = text
	case colTrunk:
		r.Trunk = text
	case colUser:
		r.Users = strings.Fields(strings.ReplaceAll(text, ",", " "))
	case colVoicemail:
		r.Voicemail = text
	case colSubscribers:
		r.Subscribers, err = boolean(text)
	case colBlock:
		r.Block, err = boolean(text)
	case colPriority:
		r.Priority = new(int)
		*r.Priority, err = whole(text)
	case colWeight:
		r.Weight, err = whole(text)
	case colRing:
		r.RingSeconds, err = whole(text)
	case colStrip:
		r.Strip, err = whole(text)
	case colPrepend:
		r.Prepend = text
	case colClass:
		r.Class = strings.ToLower(text)
	}
	return err
}

func boolean(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "yes", "y", "true", "1", "x":
		return true, nil
	case "no", "n", "false", "0":
		return false, nil
	}
	return false, errors.New("write yes or no")
}

func whole(text string) (int, error) {
	n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimSuffix(text, "s"), ".0"))
	if err != nil {
		return 0, errors.New("write a whole number")
	}
	return n, nil
}
