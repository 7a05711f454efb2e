package routefile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

var files = map[string]string{
	"\ufeffPrices\r\n\r\nName;Prefix\r\nBerlin;49 30\r\n;\r\n": "begin with +49 30: trunk acme]",
	"prefix,trunk,Strip\next 8,pbx,1\n":                        "extensions that begin with 8: trunk pbx (strip 1)",
	"number\tuser\tring\n+4930\talice, bob\t20s\n":             "alice, bob (ring 20s)",
	"prefix,block\n53,Yes\n":                                   "+53: blocked",
	"prefix\n4.91701E+11\n":                                    "line 2: a spreadsheet",
	"prefix\n49.0\n":                                           "line 2: a spreadsheet",
	"prefix,weight\n49,much\n":                                 "line 2: weight",
	"prefix,trunk\n49,a,b\n":                                   "line 2: there are 3 columns; write 2",
	"prefix,match\n49,44\n":                                    "line 1: the columns prefix and match both mean",
	"49,acme\n":                                                "name the columns",
}

func TestRead(t *testing.T) {
	for text, want := range files {
		f, err := Read(strings.NewReader(text), "acme", quiet)
		if got := fmt.Sprint(f.Routes, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for text := range files {
		f.Add(text)
	}
	for _, tt := range priceLists {
		f.Add(tt.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := Read(strings.NewReader(text), "acme", quiet); (err == nil) == (len(file.Routes) == 0) {
			t.Fatalf("got %v, %v", file, err)
		}
	})
}

func quiet(api.RouteProgress) {}

var inGermany, _ = state.New().Apply(1, []state.Command{{Set: &state.Set{Name: state.CountrySetting, Value: "DE"}}})

// outcome is the matches and the warnings of a file, or the fault that it or the node finds.
func outcome(text string) string {
	f, err := Read(strings.NewReader(text), "acme", quiet)
	if err != nil {
		return err.Error()
	}
	var matches []string
	for _, r := range f.Routes {
		if _, err := dialplan.ParseMatch(inGermany, r.Match, len(r.Users) > 0); err != nil {
			return fmt.Sprintf("line %d: %v", r.Line, err)
		}
		matches = append(matches, strings.TrimSuffix(r.Match+" "+r.Target(), " trunk acme"))
	}
	return strings.Join(matches, ",") + ". " + strings.Join(f.Warnings, ". ")
}

var priceLists = []struct{ name, text, want string }{
	{"a range", "prefix\n4474-4479", "+4474,+4475,+4476,+4477,+4478,+4479."},
	{"ranges in other forms", "prefix\n44 74 – 44 75\n+33-+34\n030..031\next 7 to 8", "+4474,+4475,+33,+34,030,031,7,8."},
	{"a hyphen after the country code", "prefix\n1-212\n49–89\n351-912\n1-212-555", "+1-212,+49-89,+351-912,+1-212-555."},
	{"a hyphen before an extension", "number,user\n030555-60,ann", "030555-60 ann."},
	{"a range or Zurich", "prefix\n41-44", `line 2: "+41-44" may be "+41" and "44", or the one number +4144`},
	{"a range of area codes", "CC,Area code\n49,30-40", `line 2: "+49 30-40" may be`},
	{"a range with a short end", "prefix\n4474-79", `line 2: "+4474-79" may be`},
	{"a range backwards", "prefix\n4479-4474", "line 2: 4479 to 4474 is no range"},
	{"a huge range", "prefix\n100000..999999", "line 2: 100000 to 999999 is no range"},
	{"a list", "prefix,destination\n\"336, 337; 3381-3382\",France", "+336,+337,+3381,+3382."},
	{"a list with spaces", "prefix\n336 337 338", `line 2: "+336 337 338" may be`},
	{"a list with short items", "prefix;rate\n4474, 75;1", `line 2: "75" may be short`},
	{"a list or thousands", "prefix;rate\n4,420;1", `line 2: "4,420" may be`},
	{"a decimal comma", "prefix;rate\n49,0;1", "line 2: a spreadsheet has turned"},
	{"a country code and the rest", "Country Code,Prefix\n44,20\n+33,\"1, 6\"\n49,", "+4420,+331,+336,+49. each prefix is the column Country Code followed by Prefix"},
	{"a country code and whole prefixes", "Country Code,Prefix\n44,4420\nFR,331", "+4420,+331. ignored columns: Country Code"},
	{"a country code and both", "Country Code,Prefix\n49,30\n49,4921", "line 3: it is unclear whether"},
	{"an area code that begins like its country", "CC,Area code\n49,30\n49,4921", "+4930,+494921."},
	{"any area of a country", "CC,Area code\n49,30\n53,*\n54,any", "+4930,+53,+54."},
	{"area codes that all do", "CC,Area code\n49,4930\n44,4420", "line 1: each value of the column Area code"},
	{"a country code in merged cells", "Country Code,Prefix\n44,20\n,121", "line 3: the column Country Code has no country code"},
	{"an area code with its 0", "Country Code,Prefix\n44,020", "line 2: a 0 follows"},
	{"a code of unknown meaning", "Code,Prefix\n7,4420", "line 2: it is unclear whether"},
	{"codes in the column country", "Country,Prefix\n44,20", "+4420. each prefix"},
	{"names in the column country", "Country,Prefix\nFrance,33", "+33. ignored columns: Country"},
	{"letters, a code and the rest", "Country Code,Dial Code,Prefix\nGB,44,20", "line 2: it is unclear whether the column Dial Code"},
	{"letters, a code and an area code", "Country Code,Dial Code,Area Code\nGB,44,20", "line 2: the column Dial Code lacks"},
	{"another word for block", "prefix,blocked\n33,\n53,yes", "+33,+53 blocked."},
	{"a near miss", "prefix,Is blocked\n53,yes", `line 1: there is no column "Is blocked"; write block`},
	{"a typing error", "prefix,priorty\n53,1", `line 1: there is no column "priorty"; write priority`},
	{"a status", "prefix,status\n53,Blocked", "line 2: column 2 says that this prefix is blocked"},
	{"cut off in the prefix", "destination,prefix,trunk\nFrance,33,acme\nLondon,4", "line 3: there are 2 columns; write 3"},
	{"cut off in a name", "destination,prefix\nFrance,33\nUnited States of Am", "line 3: there are 1 columns"},
	{"shifted cells", "destination,prefix,trunk\nZone,1,33,\nUK,44,", "line 2: there are 4 columns"},
	{"a price list's heading", "Dial Code (E.164);Rate\n33;0,01", "+33. ignored columns: Rate"},
	{"unknown headings", "Prices\nZiel;Vorwahl\nParis;331", "the file has no column prefix: line 2 has Ziel, Vorwahl;"},
	{"a sorted header", "33\nprefix\n44", "line 1: this route is above"},
	{"a footer", "prefix,weight\n33,1\n\nAll prices in EUR, without VAT", "+33. line 4: skipped"},
	{"a total", "destination,prefix\nFrance,33\nTotal,1", "+33. line 3: skipped"},
	{"a repeated header", "prefix\n33\nprefix\n44", "+33,+44. line 3: skipped"},
	{"a long name without a prefix", "destination,prefix\nFrance,33\nUnited States of America,\nUK,44", "line 3: this row has only text"},
	{"a fence", "```csv\nprefix,weight\n=\"0033\",NULL\n+,\n```", "0033,+."},
	{"a failed formula", "prefix\n#N/A", "line 2: the column prefix has a spreadsheet's error mark"},
}

// Bad input (a price list that can be read in two ways): the file is refused with line and
// cause, and no misread prefix becomes a route.
func TestAPriceListIsUnderstoodOrRefused(t *testing.T) {
	for _, tt := range priceLists {
		t.Run(tt.name, func(t *testing.T) {
			if got := outcome(tt.text); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestEachWorksheetIsReadOrNamed(t *testing.T) {
	book := excelize.NewFile()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range [][3]string{{"Fixed", "prefix", "331"}, {"Terms", "Net", "30"}, {"Mobile", "Dial code", "336"}, {"Old", "prefix", "44"}} {
		_, err := book.NewSheet(s[0])
		check(err)
		check(book.SetSheetCol(s[0], "A1", &[]string{s[1], s[2]}))
	}
	check(book.SetSheetVisible("Old", false))
	expect := func(want string) {
		t.Helper()
		data, err := book.WriteToBuffer()
		check(err)
		if got := outcome(data.String()); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect(`+331,+336. the worksheet "Terms" is not imported: it has no column prefix. the worksheet "Old" is not imported: it is hidden`)
	check(book.SetCellFormula("Mobile", "A3", "A2+1"))
	expect(`line 3 of the worksheet "Mobile": the column Dial code has a formula without its value`)
}

func TestReadingStopsAtTheFirstRouteOverTheLimit(t *testing.T) {
	var last api.RouteProgress
	_, err := Read(strings.NewReader("prefix\n"+strings.Repeat("440000-449999\n", 50)+"33\n#N/A\n"), "acme", func(p api.RouteProgress) { last = p })
	if !strings.HasPrefix(fmt.Sprint(err), "line 52: the file has more than 500000 routes") || last.String() != "read 500000 routes" {
		t.Errorf("got %v after %q", err, last)
	}
}
