package provisioning_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/cscf/hss/digest"
)

const (
	home = "ims.mnc001.mcc001.3gppnetwork.org"
	imsi = "001010000000007"
	// Test set 2 of TS 35.208 §4.3.
	k, op, opc = "0396eb317b6d1c36f19c1c84cd6ffd16", "ff53bade17df5d4e793073ce9d7579fa", "53c15671c60a4b731c55b4a441c0bde2"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(text string) (provisioning.File, error) {
	return provisioning.Read("f", strings.NewReader(text), home, nil)
}

func ha1(user, password string) string { return digest.HA1(digest.MD5, user, home, password) }

func encode(t *testing.T, e encoding.Encoding, text string) string {
	encoded, err := e.NewEncoder().String(text)
	check(t, err)
	return encoded
}

// withPassword is the update of a user of the home domain.
func withPassword(user, password string, uris ...string) (u api.SubscriberUpdate) {
	u.IMPI, u.Realm = user+"@"+home, home
	provisioning.Algorithms(nil).SetPassword(&u.NewSubscriber, password)
	u.Realm = ""
	for _, uri := range uris {
		u.Identities = append(u.Identities, api.Identity{URI: uri})
	}
	return u
}

func withHashes(user, full, short string) (u api.SubscriberUpdate) {
	u.IMPI, u.HA1.MD5, u.ShortHA1.MD5, u.KeepHashes = user+"@"+home, full, short, true
	return u
}

func withSIM(amf string, numbers ...string) (u api.SubscriberUpdate) {
	u.IMPI, u.AKA, u.Numbers = imsi+"@"+home, &api.AKA{K: k, OPc: opc, AMF: amf}, numbers
	return u
}

// wantUpdates compares everything but the lines.
func wantUpdates(t *testing.T, text string, want ...api.SubscriberUpdate) provisioning.File {
	t.Helper()
	file, err := read(text)
	check(t, err)
	for i := range file.Updates {
		file.Updates[i].Line = 0
	}
	if d := cmp.Diff(file.Updates, want); d != "" {
		t.Error(d)
	}
	return file
}

func TestEverySeparatorEncodingAndLayoutGivesTheSameSubscribers(t *testing.T) {
	const head, ann, ben = "impi^impus^password", "ann@" + home + "^tel:+4930^Tür-€", `ben^^"a,b;c|d"`
	want := []api.SubscriberUpdate{withPassword("ann", "Tür-€", "tel:+4930"), withPassword("ben", "a,b;c|d")}
	layouts := map[string][]string{
		"plain":                  {head, ann, ben},
		"title rows":             {"Phones, by floor^^", "# user: admin", "^^", head, ann, ben},
		"an announced separator": {"sep=^", head, ann, ben},
		"empty rows and columns": {"^" + head + "^^", "^" + ann + "^^", "  ", "^^^^^", "^" + ben + "^^", "^^^^^"},
		"a separator at the end": {head, ann + "^", ben + "^"},
		"other columns":          {"Owner^Private Identity^IMPU^SIP password^Room", "Zoë^" + ann + "^1", "#2^" + ben + "^"},
		"comments and a total":   {head, ann, "#cy^^old", ben, "Total^^2"},
		"concatenated files":     {head, ann, head, ben},
		"padding":                {strings.ReplaceAll(head, "^", "  ^ "), strings.ReplaceAll(ann, "^", " ^ ") + " ", strings.ReplaceAll(ben, "^", " ^ ") + " "},
		"a database client":      {"+----+----+", "^ " + head + " ^", "+----+----+", "^ " + ann + " ^", "^ " + ben + " ^", "(2 rows)"},
	}
	encodings := map[string]encoding.Encoding{
		"UTF-8": encoding.Nop, "UTF-8 with BOM": unicode.UTF8BOM, "Windows-1252": charmap.Windows1252,
		"UTF-16LE": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "UTF-16BE without BOM": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		"UTF-32": utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	}
	for layout, lines := range layouts {
		t.Run(layout, func(t *testing.T) {
			for name, e := range encodings {
				for _, sep := range []string{",", ";", "\t", "|"} {
					for _, end := range []string{"\n", "\r\n", "\r"} {
						if wantUpdates(t, encode(t, e, strings.ReplaceAll(strings.Join(lines, end), "^", sep)), want...); t.Failed() {
							t.Fatalf("in %s with %q and %q", name, sep, end)
						}
					}
				}
			}
		})
	}
}

func TestTheFilesOfOtherSystemsAreRead(t *testing.T) {
	short, full := ha1("1002", "pw"), ha1("1002@"+home, "pw")
	security := `"security":{"k":"0396EB31 7B6D1C36 F19C1C84 CD6FFD16","op":"` + op + `","opc":null,"amf":"8000","sqn":{"$numberLong":"97"}}`
	for _, tt := range []struct {
		name, text string
		want       api.SubscriberUpdate
	}{
		{"Kamailio with a password and its hashes", "id,username,domain,password,ha1,ha1b\n1,1002," + home + ",pw," + short + "," + full, withPassword("1002", "pw")},
		{"Kamailio with hashes", "username\tdomain\tpassword\tha1\tha1b\n1002\t\tNULL\t" + short + "\t" + full, withHashes("1002", full, short)},
		{"Kamailio with ha1 alone", "username,ha1,ha1b\n1002," + short + `,\N`, withHashes("1002", "", short)},
		{"a hash of an unknown user name", "impi,ha1_md5\n1002," + strings.ToUpper(short), withHashes("1002", short, short)},
		{"a SIM vendor", "ICCID,IMSI,MSISDN,PIN1,Ki,OPC\n8988211000000000077," + imsi + ",491701234567,0000," + k + "," + opc, withSIM("", "tel:+491701234567")},
		{"zeros that were protected", "imsi,k,opc,amf\n=\"" + imsi + "\",0x" + k + "," + opc + ",'0000", withSIM("0000")},
		{"Open5GS as CSV", "imsi,msisdn,security.k,security.op,security.opc\n" + imsi + `,"[""4930"",""4931""]",` + k + "," + op + ",", withSIM("", "tel:+4930", "tel:+4931")},
		{"Open5GS as JSON lines", `{"_id":{"$oid":"1"},"imsi":"` + imsi + `","msisdn":["4930"],` + security + "}\n", withSIM("8000", "tel:+4930")},
		{"Open5GS as a JSON array", "[\n" + `{"imsi":"` + imsi + `","msisdn":[],` + security + "}\n]\n", withSIM("8000")},
		{"a domain in capitals", "impi,realm,password\nAnn@" + strings.ToUpper(home) + ",,pw", withPassword("Ann", "pw")},
		{"identities without schemes", "impi,impus,password\nann,\"ann@" + home + ", 12 <sip:+4931@" + home + ">;+4930\",pw",
			withPassword("ann", "pw", "sip:ann@"+home, "sip:12@"+home, "sip:+4931@"+home, "tel:+4930")},
		{"an escaped formula, and a password that only looks like one", "impi,password\n'+4930@" + home + ",'=pw", withPassword("+4930", "'=pw")},
		{"FreePBX, with an empty column password beside secret", "extension,password,user,secret\n2001,,2001,pw", withPassword("2001", "pw")},
		{"a point that the domain confirms", "username,password\n2.001@" + home + ",pw", withPassword("2.001", "pw")},
		{"decomposed accents", "impi,password\nnan,Tu\u0308r", withPassword("nan", "Tür")},
	} {
		t.Run(tt.name, func(t *testing.T) { wantUpdates(t, tt.text, tt.want) })
	}
}

func TestAWorkbookIsImportedFromTheWorksheetWithSubscribers(t *testing.T) {
	book := excelize.NewFile()
	check(t, book.SetCellValue("Sheet1", "A1", "How to fill this in"))
	for _, name := range []string{"Berlin", "Paris"} {
		_, err := book.NewSheet(name)
		check(t, err)
		check(t, book.SetSheetRow(name, "B2", &[]any{"Extension", "Password", "Room"}))
		check(t, book.SetSheetRow(name, "B3", &[]any{1001, name}))
	}
	data, err := book.WriteToBuffer()
	check(t, err)
	file := wantUpdates(t, data.String(), withPassword("1001", "Berlin"))
	if got := fmt.Sprint(file.Warnings); !strings.Contains(got, `only the worksheet "Berlin" is imported; to import "Paris"`) {
		t.Errorf("warnings %s", got)
	}
}

func TestAMarkForNoValueNeverBecomesAPassword(t *testing.T) {
	for _, mark := range []string{"NULL", `"NULL"`, "null", `\N`, "None", "NaN", "n/a", "-"} {
		file := wantUpdates(t, "imsi,password,k,opc\n"+imsi+","+mark+","+k+","+opc, withSIM(""))
		if len(file.Warnings) == 0 || file.Warnings[0].Cause != "no_value" || file.Warnings[0].Line != 2 {
			t.Errorf("%s: warnings %+v", mark, file.Warnings)
		}
	}
}

func TestWhatMayNotBeMeantIsAWarning(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"Room,impi,imsi,password,,\nA,a,1,hush,,x\nB,b,2,hush,,y", "1: these columns are not used, and their values are not stored: Room, imsi, column 6"},
		{"Number,AuthID,AuthPassword\n2001,x7Gh2,hush", "1: these columns are not used, and their values are not stored: AuthID; the phones must authenticate with Number"},
		{"impi,password\na,hush\n\nPrinted on Monday", "4: skipped: a note below the table"},
		{"Phones\nimpi,password\na,hush", "1: skipped, like everything above the column names of line 2"},
		{"impi,password\na,hush\n#b,hush", "3: skipped: a comment or a total"},
		{"impi,password\na,hush\xe4", "2: the password is not UTF-8 and is read as Windows-1252"},
		{"impi,password\na,hushÃ¤", "2: the password looks like UTF-8 that was opened as Windows-1252"},
		{"impi,password\na,12345678901234500000", "2: the password looks like a number that a spreadsheet has changed"},
		{"impi,ha1\na@B.test," + k, "2: the domain is stored in lower case"},
		{"User Name;Extension;Password\nanna;1002;hush", "1: these columns are not used, and their values are not stored: Extension; to make Extension the user's number, name that column impus"},
		{"imsi,k,opc\n" + imsi + "," + k + "," + opc + "\n001010000000008," + k + "," + opc, "2: for a new subscriber without identities in a column impus, callees will see the IMSI"},
		{"imsi,impus,k,opc\n" + imsi + "," + imsi + " +4930," + k + "," + opc, "2: callees will see the IMSI"},
		{"imsi,impus,k,opc\n262010000000001,+4930 !sip:262010000000001@" + home + "," + k + "," + opc, "2: a phone without an ISIM derives another domain"},
	} {
		file, err := read(tt.text)
		check(t, err)
		if w := file.Warnings; len(w) != 1 || !strings.HasPrefix(fmt.Sprintf("%d: %s", w[0].Line, w[0]), tt.want) || strings.Contains(w[0].Text, "hush") {
			t.Errorf("got %+v, want %q", w, tt.want)
		}
	}
}

// Bad input (a subscriber file that a spreadsheet has damaged): the file is refused with line and
// cause, and the error shows no secret, even from a wrong column.
func TestAnAmbiguousFileIsRefusedWithLineAndCause(t *testing.T) {
	keys := "," + k + "," + opc
	for _, tt := range []struct{ name, text, want string }{
		{"no header", imsi + keys, "f:1: the line with the names of the columns is missing"},
		{"no header, and a user named like a column", "user,hush", "f:1: the line with the names of the columns is missing"},
		{"a header that was sorted among the rows", "ann@b.test,hush\nimpi,password\nzoe@b.test,hush", "f:1: this subscriber is above the column names of line 2"},
		{"a misspelt column", "impi,pasword\nann,hush", `f:1: there is no column "pasword"; write password`},
		{"two names of one column", "impi,secret,sip password\nann,hush,hush", "f:1: the columns secret and sip password both mean password"},
		{"no column names the user", "Name;Phone number;Password\nAnna;1002;hush", "f:1: the column that names the user is missing; name it extension"},
		{"no header, and a password named like a column", "1001,secret\n1002,hush", "f:1: the line with the names of the columns is missing"},
		{"a password has no user", "Name;Extension;Password\nSales;;hush", "f:2: the column Extension is empty"},
		{"a full name is given as the user", "User;Password\nAnna Adler;hush", "f:2: the column User holds no user name"},
		{"a heading has two lines and a remark", "Ext;\"SIP\nPassword (or hush)\"\n1;#REF!", "f:3: the column SIP Password has a spreadsheet's error mark"},
		{"an SQL dump has no column names", "INSERT INTO `subscriber` VALUES (1,'ann','hush');", "f:1: this is an SQL dump; save the table as CSV"},
		{"an SQL dump has column names", "BEGIN;\ninsert into s (id,username,password,x) values (1,'ann','hush',2);", "f:1: this is an SQL dump"},
		{"a rounded password", "impi,password\nann,\"4,91701E+11\"", "f:2: a spreadsheet has rounded the number in the column password"},
		{"a rounded user", "impi,password\n2.6201E+14@b.test,hush", "f:2: a spreadsheet has rounded the number in the column impi"},
		{"a failed formula", "impi,password\nann,#REF!", "f:2: the column password has a spreadsheet's error mark"},
		{"an IMSI without its zeros", "imsi,k,opc\n1010000000007" + keys, "f:2: the IMSI has 13 digits, not 15: a spreadsheet has dropped the zeros"},
		{"an AMF without its zeros", "imsi,k,opc,amf\n" + imsi + keys + ",0", "f:2: the column amf has 1 of 4 digits: a spreadsheet has dropped the zeros"},
		{"a user as a fraction", "username,password\n1001.0,hush", "f:2: the number in the column username has a decimal point"},
		{"a user with a thousands point", "username;password\n2.001;hush", "f:2: the number in the column username has a decimal or thousands point"},
		{"a user that is not a number", "username,password\nNaN,hush", "f:2: the column username is empty"},
		{"an infinite user", "username,password\ninf,hush", "f:2: the column username has a mark for infinity"},
		{"a national number", "imsi,k,opc,msisdn\n" + imsi + keys + ",030 1234", "f:2: the number in the column msisdn has a national or international prefix"},
		{"a number without its plus", "impi,impus,password\nann,4930123456,hush", "f:2: a number in the column impus has no +"},
		{"a number with spaces", "impi,impus,password\nann,+49 30 1234,hush", "f:2: digits follow a telephone number"},
		{"two domains", "username,domain,password\nann@a.test,b.test,hush", "f:2: the columns username and domain give different domains"},
		{"a stale hash", "username,password,ha1\nann,hush," + ha1("ann", "old"), "f:2: ann@" + home + " has both a password and an HA1"},
		{"another encoding", "impi,password\nann,hush\xef\xe0\xf0\xee", "f:2: the encoding of the password is neither UTF-8 nor Windows-1252"},
		{"a control character", "impi,password\nann,\"hush\n\"", "f:2: the password has a line break"},
		{"a separator in a password", "impi,password\nann,hush,hush", "f:2: there are 3 columns; write 2"},
		{"a separator that shifts the cells", "name,impi,password,room\nLee,Ann,ann,hush,\nBen,ben,hush,", "f:2: there are 5 columns; write 4"},
		{"a password among the identities", "impi,impus,password\nann,hush,", "f:2: word 1 in the column impus is not a public identity"},
		{"a key as the IMPI", "impi,k,opc\n" + k + keys, "f:2: the column impi holds no IMPI"},
		{"a key as the AMF", "impi,k,opc,amf\nann" + keys + "," + k, "f:2: AMF of the USIM of ann@" + home + " is malformed"},
		{"a number twice", "impi,msisdn\nann,4930\nben,+49-30", "f:3: tel:+4930 is on line 2 already"},
		{"broken JSON", `{"imsi":"` + imsi + `"}` + "\n\n" + `{"security":{"k":hush}}`, "f:3: this is not JSON as mongoexport writes it"},
		{"JSON of another form", `{"impi":"ann","password":"hush"}`, "f:1: this is not JSON as mongoexport writes it"},
		{"JSON that is cut off", `[{"imsi":"` + imsi + `"}`, "f:1: this is not JSON as mongoexport writes it"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := read(tt.text)
			faults, _ := errors.AsType[provisioning.Faults](err)
			if len(faults) != 2 || !strings.HasPrefix(faults[0], tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
			for _, secret := range []string{"hush", k, opc, "E+"} {
				if strings.Contains(faults[0], secret) {
					t.Errorf("%q repeats a cell", faults[0])
				}
			}
		})
	}
}

func TestTooManyRowsAreRefusedBeforeAnyIsJudged(t *testing.T) {
	_, err := read("impi,password\n" + strings.Repeat("a,#N/A\n", api.MaxImport+1))
	if want := "f:200002: there are more than 200000 subscribers; import them in parts\nf: nothing was imported"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestQuotesAroundRowsAreAWarning(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		warned     bool
	}{
		{"stray quotes enclose two rows", "username,password,name\n8,hush,\"Bob\n9,hush,Al\n10,hush,27\"", true},
		{"stray quotes join two rows in the first column", "name;username;password\r\"Bob;8;hush\r27\";9;hush", true},
		{"an address has two lines", "username,password,address\n8,hush,\"1 High St\nLeeds, UK\"", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file, err := read(tt.text)
			check(t, err)
			warned := slices.ContainsFunc(file.Warnings, func(w api.ImportWarning) bool { return w.Cause == "quotes" && w.Line == 2 })
			if warned != tt.warned || strings.Contains(fmt.Sprint(file.Warnings), "hush") {
				t.Errorf("warnings %+v", file.Warnings)
			}
		})
	}
}

func TestAnErrorDoesNotRepeatALongCell(t *testing.T) {
	for _, tt := range []struct{ name, text string }{
		{"an identity is long", "impi,impus\nann,sip:" + strings.Repeat("a", 1<<16)},
		{"a realm has many words", "impi,realm\nann," + strings.Repeat("ä ", 1<<16)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := read(tt.text); err == nil || len(err.Error()) > 1000 || !strings.Contains(err.Error(), "; write ") {
				t.Errorf("got %.1000v", err)
			}
		})
	}
}

func TestARowOfFormulasWithoutValuesIsRefused(t *testing.T) {
	book := excelize.NewFile()
	check(t, book.SetSheetRow("Sheet1", "A1", &[]any{"username", "password", "room"}))
	check(t, book.SetSheetRow("Sheet1", "A2", &[]any{3001, "pw"}))
	check(t, book.SetCellFormula("Sheet1", "C2", "A2-3000")) // in a column that is not used
	check(t, book.SetCellFormula("Sheet1", "A3", "A2+1"))
	data, err := book.WriteToBuffer()
	check(t, err)
	if _, err := read(data.String()); !strings.HasPrefix(fmt.Sprint(err), "f:3: the column username has a formula without its value; open the workbook") {
		t.Errorf("got %v", err)
	}
}
