package provisioning

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// document is a subscriber as mongoexport writes it from the database of Open5GS, or
// as "subscriber export --json" does.
type document struct {
	IMSI     string   `json:"imsi"`
	MSISDN   []string `json:"msisdn"`
	Security struct {
		K   string `json:"k"`
		OPc string `json:"opc"`
		OP  string `json:"op"`
		AMF string `json:"amf"`
	} `json:"security"`
	Status json.RawMessage `json:"subscriber_status"`

	IMPI       string         `json:"impi"`
	Realm      string         `json:"realm"`
	Identities []api.Identity `json:"identities"`

	// Another system may have other values under these names.
	Name, Details json.RawMessage

	// Only to refuse them: in these forms they have no place.
	Password, K, Ki, IMPUs json.RawMessage
}

var jsonStart = regexp.MustCompile(`^\s*(\[\s*)?\{`)

func isJSON(text string) bool { return jsonStart.MatchString(text) }

var errJSON = errors.New("this is not JSON as mongoexport writes it for Open5GS, or as subscriber export does; write a table with column names instead")

// jsonRecords reads an array or a sequence of documents, at most one more than the limit.
func jsonRecords(text string) []*record {
	dec := json.NewDecoder(strings.NewReader(text))
	array := strings.HasPrefix(strings.TrimSpace(text), "[")
	if array {
		if _, err := dec.Token(); err != nil {
			return []*record{{line: 1, err: errJSON}}
		}
	}
	var records []*record
	line, counted := 1, 0
	// position returns the line of the next value, and the text from there on.
	position := func() (int, string) {
		rest := strings.TrimLeft(text[dec.InputOffset():], ", \t\r\n")
		line += strings.Count(text[counted:len(text)-len(rest)], "\n")
		counted = len(text) - len(rest)
		return line, rest
	}
	for dec.More() && len(records) <= api.MaxImport {
		r := &record{}
		r.line, _ = position()
		records = append(records, r)
		var d document
		if dec.Decode(&d) != nil || len(d.Password)+len(d.K)+len(d.Ki)+len(d.IMPUs) > 0 {
			r.err = errJSON // the decoder's own error may quote a key
			return records
		}
		statusColumn{heading: "subscriber_status", sense: meansDisabled}.apply(r, jsonScalar(d.Status))
		r.exported = d.IMPI != "" && d.IMSI == ""
		for c, value := range map[column]string{
			colIMSI: d.IMSI, colMSISDN: strings.Join(d.MSISDN, ","),
			colK: d.Security.K, colOPc: d.Security.OPc, colOP: d.Security.OP, colAMF: d.Security.AMF,
			colIMPI: d.IMPI, colRealm: d.Realm, colIMPUs: Notation(d.Identities),
		} {
			r.cells[c].Text = value
		}
		if r.exported && len(d.Name)+len(d.Details) > 0 {
			r.details, r.err = d.details()
		}
	}
	if line, rest := position(); array && strings.TrimSpace(rest) != "]" || !array && rest != "" {
		records = append(records, &record{line: line, err: errJSON})
	}
	return records
}

// jsonDetails are the name and the details of an export.
var jsonDetails = detailColumnsOf(&header{Names: append([]string{"name"}, exportedDetails...)})

func (d document) details() ([]sheet.Cell, error) {
	var name string
	var values map[string]string
	if len(d.Name) > 0 && json.Unmarshal(d.Name, &name) != nil || len(d.Details) > 0 && json.Unmarshal(d.Details, &values) != nil {
		return nil, errJSON
	}
	cells := make([]sheet.Cell, len(jsonDetails))
	for n, c := range jsonDetails {
		cells[n].Text = values[c.heading]
	}
	cells[jsonDetails.find(detailName)].Text = name
	return cells, nil
}
