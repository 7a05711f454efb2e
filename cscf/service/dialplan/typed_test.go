package dialplan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/nyaruka/phonenumbers/v2"

	"bellwether/controller/state"
	"bellwether/cscf/service/vet"
)

// inArea is an office in an area of a country, and has the users 21, 22, 102 and 202, and the access code 9.
func inArea(t testing.TB, region, area string) *state.State {
	st := apply(t, cluster(t, region, world, state.Route{Match: "9", Trunk: "a", Strip: 1}), set(state.AreaCodeSetting, area))
	for _, user := range []string{"22", "102", "202"} {
		sub := state.Subscriber{IMPI: user, Identities: []state.Identity{{URI: uri(user)}}}
		st = apply(t, st, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
	}
	return st
}

// readers are the fields in which an operator types a number.
var readers = map[string]func(*state.State, string) (string, error){
	"public":   ParseNumber,
	"target":   func(st *state.State, text string) (string, error) { return ParseTarget(st, domain, text) },
	"block":    func(st *state.State, text string) (string, error) { return checkedMatch(st, text, false) },
	"incoming": func(st *state.State, text string) (string, error) { return checkedMatch(st, text, true) },
	"area":     parseAreaCode,
	"sos":      parseEmergencySetting,
	"msisdn":   func(_ *state.State, text string) (string, error) { return ParseMSISDN(text) },
}

func checkedMatch(st *state.State, text string, incoming bool) (string, error) {
	match, err := ParseMatch(st, text, incoming)
	if err != nil {
		return "", err
	}
	return match, CheckRoute(st, &state.Route{Match: match, Incoming: incoming, Block: true})
}

func TestUsualSpellingsAreOneNumber(t *testing.T) {
	st := inArea(t, "DE", "30")
	for text, want := range map[string]string{
		"+49 30 555-0104": "+49305550104", "(030) 5550104": "+49305550104", "+49 (0)30 555 01 04": "+49305550104", "030/5550104": "+49305550104",
		"0049 30 5550104": "+49305550104", "(+49) 30 5550104": "+49305550104", "tel:+49-30-555-0104": "+49305550104", "+49 030 5550104": "+49305550104",
		"030\u00a0555\u20110104": "+49305550104", "+49 30 55501-21": "+49305550121", "030 555 01 21": "+49305550121", "030 5550107-102": "+49305550107102",
		"0171 / 234 56-78": "+491712345678", "0800 0123456": "+498000123456", "+33 1 42 68 53 00": "+33142685300", "+1 (202) 555-0123": "+12025550123",
		"+39 06 1234 5678": "+390612345678",
	} {
		for _, field := range []string{"public", "target", "block", "incoming"} {
			if got, err := readers[field](st, text); got != want || err != nil {
				t.Errorf("%s %q: got %q, %v, want %s", field, text, got, err, want)
			}
		}
	}
	for _, c := range [][3]string{
		{"target", "555 0199", "+49305550199"}, {"target", "102", "102"}, {"target", "anna.b", "anna.b"}, {"target", "9 0171 2345678", "901712345678"},
		{"block", "0900 1", "+499001"}, {"block", "+44 20", "+4420"}, {"block", "+39 0121", "+390121"}, {"block", "118", "118"},
		{"incoming", "030 555 01*", "+493055501*"}, {"incoming", "7001", "7001"},
		{"area", "0 62 21", "6221"}, {"sos", "112 19222", "112,19222"},
		{"msisdn", "4930", "+4930"}, {"msisdn", "49 170 1234567", "+491701234567"}, {"msisdn", "(+49) (0)30 555-0104", "+49305550104"},
	} {
		if got, err := readers[c[0]](st, c[1]); got != c[2] || err != nil {
			t.Errorf("%s %q: got %q, %v, want %s", c[0], c[1], got, err, c[2])
		}
	}
}

func TestATextWithTwoReadingsIsRefusedWithBoth(t *testing.T) {
	st := inArea(t, "DE", "30")
	for _, c := range [][]string{
		{"target", "102 202", `"102" and "202"`, "for one, write +4930102202"},
		{"target", "103 203", `"103" and "203"`},
		{"target", "21 22 102", `"21" and "22 102"`},
		{"target", "030 5550107 102", `"030 5550107" and "102"`, "+49305550107102"},
		{"target", "1712345678", "+491712345678", "+49301712345678"},
		{"target", "491712345678", "+491712345678", "+4930491712345678"},
		{"public", "0305550107; 0305550108", `"0305550107" and "0305550108"`},
		{"public", "0305550107/08", `"0305550107" and "08"`, "+4930555010708"},
		{"public", "49305550104", "write +49305550104"},
		{"public", "5550105", "write +49305550105"},
		{"public", "+4930", "wrong country code or length"},
		{"public", "+1212555012", "wrong country code or length"},
		{"incoming", "0305550107 0305550108", `"0305550107" and "0305550108"`},
		{"incoming", "49305550104", "write +49305550104, or name", "--from-trunk"},
		{"incoming", "5550105", "write +49305550105", "--from-trunk"},
		{"incoming", "7001 7002", `"7001" and "7002"`},
		{"block", "0900 0137", `"0900" and "0137"`, "+499000137"},
		{"block", "030 040 089", `"030", "040" and "089"`},
		{"target", "23 24 25", `"23", "24" and "25"`, "for one, write +4930232425"},
		{"target", "26 21 280", `"26" and "21 280"`},
		{"block", "+4474-79", `"+4474" and "79"`, "+447479"},
		{"block", "+49 30-40", `"+49 30" and "40"`},
		{"block", "+336 337 338", `"+336 337" and "338"`},
		{"msisdn", "4930123456/57", `"+4930123456" and "57"`, "+493012345657"},
		{"msisdn", "4930 4931", `"+4930" and "4931"`},
		{"block", "0900..0905", `"0900" and "0905"`},
		{"block", "+336 337", `"+336" and "337"`},
		{"block", "49900", "write +49900"},
		{"area", "0049 30", "country code"}, {"area", "49 30", "country code"}, {"area", "030 040", "more than one"},
		{"sos", "19 222", `"19" and "222"`, "write 19222"},
	} {
		got, err := readers[c[0]](st, c[1])
		for _, want := range c[2:] {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s %q: got %q, %v, want an error with %s", c[0], c[1], got, err, want)
			}
		}
	}
}

func TestABlockedCallerIsOneThatACallCanShow(t *testing.T) {
	st := cluster(t, "DE", world) // without an area code
	for match, want := range map[string]string{
		"1712345678": "+491712345678", "5550104": "with its area code", "1712345*": "with its area code", "49900*": "write +49900*",
		"21": "<nil>", "7001": "<nil>", "70*": "<nil>", "+491712345678": "<nil>",
	} {
		if err := CheckCaller(st, domain, match); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", match, err, want)
		}
	}
}

// drawNumber returns a valid number of a region, in one of the ways in which people write it.
func drawNumber(r *rand.Rand, region string) (text, e164 string) {
	kinds := []phonenumbers.PhoneNumberType{phonenumbers.FIXED_LINE, phonenumbers.MOBILE}
	for {
		example := phonenumbers.Format(phonenumbers.GetExampleNumberForTypeInRegion(region, kinds[r.IntN(2)]), phonenumbers.E164)
		e164 = fmt.Sprintf("%s%04d", example[:len(example)-4], r.IntN(10_000))
		n, err := phonenumbers.Parse(e164, region)
		if err != nil || !phonenumbers.IsValidNumber(n) {
			continue
		}
		national := phonenumbers.Format(n, phonenumbers.NATIONAL)
		forms := []string{e164, phonenumbers.Format(n, phonenumbers.INTERNATIONAL), national, phonenumbers.NormalizeDigitsOnly(national)}
		return forms[r.IntN(len(forms))], e164
	}
}

func TestTwoNumbersAreNeverReadAsAThird(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	separators := []string{" ", "  ", ",", ", ", ";", "; ", "/", " / ", "-", " - ", "–", ".", "|", "\t", "\n", " & ", "\u00a0"}
	for _, place := range [][2]string{{"DE", "30"}, {"AT", "1"}, {"GB", "20"}, {"US", "212"}, {"IT", "02"}, {"FR", "1"}, {"DK", ""}} {
		st := inArea(t, place[0], place[1])
		for range 50 {
			first, want := drawNumber(r, place[0])
			second, _ := drawNumber(r, place[0])
			separator := separators[r.IntN(len(separators))]
			for _, field := range []string{"public", "target", "block", "incoming"} {
				for _, text := range []string{first, want} { // want is what is printed
					if got, err := readers[field](st, text); got != want || err != nil {
						t.Errorf("%s, %s %q: got %q, %v, want %s", place[0], field, text, got, err, want)
					}
				}
				if got, err := readers[field](st, first+separator+second); err == nil {
					t.Errorf("%s, %s %q: got %q", place[0], field, first+separator+second, got)
				}
			}
			if got, err := ParseMSISDN(want + separator + second); err == nil {
				t.Errorf("%s, msisdn %q: got %q", place[0], want+separator+second, got)
			}
			users := []string{"21", "22", "102", "202"}
			user, other := users[r.IntN(len(users))], users[r.IntN(len(users))]
			texts := []string{user + separator + other, user + separator + first}
			if separator != "-" { // which is how a direct-dial number is written
				texts = append(texts, first+separator+user)
			}
			for _, text := range texts {
				if got, err := ParseTarget(st, domain, text); err == nil {
					t.Errorf("%s, target %q: got %q", place[0], text, got)
				}
			}
		}
	}
}

func FuzzTypedNumbers(f *testing.F) {
	for _, seed := range []string{"102 202", "+49 (0)30 555-0104", "0900; 0137", "+ +", "0 0", "1712345678", "*21*+49#", "030 555 01*"} {
		f.Add(seed)
	}
	st := inArea(f, "DE", "30")
	f.Fuzz(func(t *testing.T, text string) {
		for field, read := range readers {
			got, err := read(st, text)
			if doubt, ok := errors.AsType[*vet.Doubt](err); ok && doubt.Value != got {
				t.Fatalf("%s: got %q, and a doubt about %q", field, got, doubt.Value)
			}
			if n, public := countryOf(st).public(got); err != nil || !public || !n.valid || n.text != got {
				continue
			}
			if again, err := read(st, got); again != got || err != nil {
				t.Fatalf("%s: %q reads back as %q, %v", field, got, again, err)
			}
		}
	})
}
