package cli

import (
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
)

func TestADryRunListsTheChangesOfRoutes(t *testing.T) {
	s := newDialShell(t)
	s.stdin = "prefix\n33\n34\n"
	s.expect(OK, "route import - --trunk ACME", "2 routes added")
	s.stdin = "prefix,priority\n33,5\n34,\n4400-4459,\n"
	r := s.expect(OK, "route import - --trunk acme --replace -n", "remove calls to numbers that begin with +49: trunk acme",
		"line 2: update calls to numbers that begin with +33: trunk acme, priority 5", "line 4: add calls to numbers that begin with +4400", "and 11 more to add")
	if strings.Contains(r.out, "+34") {
		t.Errorf("an unchanged route is listed: %s", r.out)
	}
	s.expect(OK, "route import - --trunk acme --replace -n --json", `"action": "remove"`, `"match": "+4459"`)
	s.expect(OK, "route list", "out +33 10", "out +49 10")
}

func TestALongImportOfRoutesShowsProgress(t *testing.T) {
	s := newDialShell(t)
	s.stdin = "prefix\n440000-444999\n"
	s.expect(OK, "route import - --trunk acme", "checked 1000 of 5000 routes", "stored 5000 of 5000 routes", "5000 routes added")
}

func TestTheNodeNamesTheWorksheetOfAFault(t *testing.T) {
	book := excelize.NewFile()
	for _, name := range []string{"Fixed", "Mobile"} {
		if _, err := book.NewSheet(name); err != nil {
			t.Fatal(err)
		}
		if err := book.SetSheetCol(name, "A1", &[]string{"prefix", "33"}); err != nil {
			t.Fatal(err)
		}
		if err := book.SetSheetCol(name, "B1", &[]any{"priority", len(name)}); err != nil {
			t.Fatal(err)
		}
	}
	data, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	s := newDialShell(t)
	s.stdin = data.String()
	s.expect(Failed, "route import - --trunk acme", `line 2 of the worksheet "Mobile": the route for +33 repeats line 2 of the worksheet "Fixed"`)
}

func TestRowsThatGiveTheSameRouteCountOnce(t *testing.T) {
	s := newDialShell(t)
	s.stdin = "Origination Prefixes,Destination Prefixes,Rate\n\"41,43\",341,0.02\n,341,0.03\n,346,0.06\n"
	s.expect(OK, "route import - --trunk acme -n", "line 2: add calls to numbers that begin with +341", "line 4: add calls to numbers that begin with +346")
	s.expect(OK, "route import - --trunk acme", "2 routes added, 0 replaced")
	s.stdin = "prefix,priority\n341,1\n341,1\n346,1\n346,2\n"
	s.expect(Failed, "route import - --trunk acme", "line 5: the route for +346 repeats line 4, with another priority")
}

func TestHoursTakeATimeZoneInAnyLetterCase(t *testing.T) {
	s := newDialShell(t)
	s.expect(OK, "hours set alice --closed-days 12-25 --closed bob --timezone america/new_york")
	s.expect(OK, "hours list", "America/New_York")
	s.expect(Failed, "hours set alice --timezone est", "EST has no summer time")
}
