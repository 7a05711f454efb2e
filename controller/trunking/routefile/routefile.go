// Package routefile reads routes from a table in CSV or .xlsx, whose first row names the columns.
//
// It does not check the routes against the cluster. Price lists and spreadsheets drop the
// +, so digits are an international prefix unless they follow "ext". Reading stops at the
// first fault, and the error names its line.
package routefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/sheet"
)

// File is the content of a table.
type File struct {
	Routes  []api.Route
	Ignored []string // unknown columns
}

var synonyms = map[string]string{"match": "prefix", "number": "prefix", "users": "user", "ringseconds": "ring"}

// field returns the address of the field for a column, or nil.
func field(r *api.Route, column string) any {
	switch column {
	case "prefix":
		return &r.Match
	case "incoming":
		return &r.Incoming
	case "fromtrunk":
		return &r.FromTrunk
	case "trunk":
		return &r.Trunk
	case "user":
		return &r.Users
	case "voicemail":
		return &r.Voicemail
	case "subscribers":
		return &r.Subscribers
	case "block":
		return &r.Block
	case "priority":
		return &r.Priority
	case "weight":
		return &r.Weight
	case "ring":
		return &r.RingSeconds
	case "strip":
		return &r.Strip
	case "prepend":
		return &r.Prepend
	case "class":
		return &r.Class
	}
	return nil
}

// Read reads at most api.MaxRouteBytes. Rows without a target get the trunk.
func Read(r io.Reader, trunk string) (File, error) {
	in, err := sheet.Read(r, api.MaxRouteBytes)
	if err != nil {
		return File{}, err
	}
	for _, table := range in.Tables {
		if f, err := readTable(table, trunk); err != nil || len(f.Routes) > 0 {
			return f, err
		}
	}
	return File{}, errors.New("the file has no routes; name the columns in the first row, such as prefix,trunk,priority")
}

func readTable(table sheet.Table, trunk string) (f File, err error) {
	var columns []string
	for row := range table.Rows {
		var cells []string
		for _, c := range row.Cells {
			cells = append(cells, sheet.Unescape(sheet.Trim(c.Text)))
		}
		switch {
		case columns == nil:
			columns, f.Ignored, err = readHeader(cells)
		case row.Err != nil:
			err = row.Err
		case row.SpansRows:
			err = errors.New("a quoted cell encloses other rows; remove the stray quote")
		case strings.Join(cells, "") != "" && !strings.HasPrefix(cells[0], "# "):
			route := api.Route{Line: row.Line}
			if err = readRow(&route, columns, cells); route.Target() == "" {
				route.Trunk = trunk
			}
			f.Routes = append(f.Routes, route)
		}
		if err != nil {
			return File{}, api.Errorf(api.Invalid, "%v", err).OnLine(row.Line)
		}
	}
	return f, nil
}

var separators = strings.NewReplacer(" ", "", "_", "", "-", "")

// readHeader returns no columns for a row that is not the header.
func readHeader(cells []string) (columns, ignored []string, err error) {
	for _, text := range cells {
		name := separators.Replace(strings.ToLower(text))
		name = cmp.Or(synonyms[name], name)
		if known := field(new(api.Route), name) != nil; known && slices.Contains(columns, name) {
			err = fmt.Errorf("two columns mean %s; remove one", name)
		} else if !known && text != "" {
			ignored = append(ignored, text)
		}
		columns = append(columns, name)
	}
	if !slices.Contains(columns, "prefix") {
		return nil, nil, nil
	}
	return columns, ignored, err
}

func readRow(r *api.Route, columns, cells []string) error {
	for i, text := range cells {
		if text == "" {
			continue
		}
		if i >= len(columns) {
			return errors.New("the row has more cells than the header; quote a cell that contains the separator")
		}
		if err := set(field(r, columns[i]), text); err != nil {
			return fmt.Errorf("%s is %.40q; %w", columns[i], text, err)
		}
	}
	r.Class = strings.ToLower(r.Class)
	switch extension, isExtension := strings.CutPrefix(strings.ToLower(r.Match), "ext "); {
	case r.Match == "":
		return errors.New("the row has no prefix; write one such as +4930")
	case sheet.Rounded(r.Match) || strings.Count(r.Match, ".") == 1 && strings.HasSuffix(strings.TrimRight(r.Match, "0"), "."):
		return fmt.Errorf("a spreadsheet has turned the prefix into %.40q; format the column as text", r.Match)
	case isExtension:
		r.Match = extension
	case r.Match[0] != '0' && r.Match != "*" && strings.Trim(r.Match, "0123456789 \u00a0-./()*") == "":
		if !strings.HasPrefix(r.Match, "(0") {
			r.Match = "+" + r.Match
		}
	}
	return nil
}

var booleans = map[string]bool{"yes": true, "true": true, "1": true, "x": true, "no": false, "false": false, "0": false}

func set(field any, text string) (err error) {
	switch p := field.(type) {
	case *string:
		*p = text
	case *[]string:
		*p = strings.Fields(strings.ReplaceAll(text, ",", " "))
	case **int:
		*p = new(int)
		return set(*p, text)
	case *int:
		if *p, err = strconv.Atoi(strings.TrimSuffix(strings.TrimSuffix(text, "s"), ".0")); err != nil {
			return errors.New("write a whole number")
		}
	case *bool:
		var ok bool
		if *p, ok = booleans[strings.ToLower(text)]; !ok {
			return errors.New("write yes or no")
		}
	}
	return nil
}
