package routefile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// prefixColumns reads the prefixes of a row from one column, or from a country code and the rest.
type prefixColumns struct {
	*header
	all        []int // the indexes of the columns with a prefix or a part of it
	head, tail int   // head is -1 without a country code
	area       bool  // the name of tail says that it lacks the country code

	joined, repeating int // prefixes that got their country code, and that begin with it
}

func newPrefixColumns(h *header) prefixColumns {
	p := prefixColumns{header: h, head: -1}
	for _, c := range []column{colCountry, colCode, colPrefix, colArea} {
		if i, ok := h.Index[c]; ok {
			if c != colArea || len(p.all) == 1 {
				p.tail, p.area = i, c == colArea
			}
			p.all = append(p.all, i)
		}
	}
	if len(p.all) > 1 {
		p.head = p.all[0]
	}
	return p
}

func (p *prefixColumns) ignores(i int) bool {
	return slices.Contains(p.all, i) && i != p.tail && (i != p.head || p.joined == 0)
}

// each calls add with each match of a row.
func (p *prefixColumns) each(values []string, incoming bool, add func(string) error) error {
	text := plain(values[p.tail])
	country, err := p.country(values)
	if err != nil {
		return err
	}
	if i, ok := p.Index[colArea]; ok && !p.area && !strings.Contains(compact(text), strings.TrimPrefix(compact(values[i]), "0")) {
		return fmt.Errorf("the column %s lacks the digits of %s; keep one column prefix, or two named country code and area code", p.Heading(p.tail), p.Heading(i))
	}
	if all := text == "*" || strings.EqualFold(text, "any"); (text == "" || all) && country != "" && p.joinable() {
		if all && incoming {
			country += "*"
		}
		return add("+" + country)
	}
	extension := len(text) > 4 && strings.EqualFold(text[:4], "ext ")
	if extension {
		text = text[4:]
	}
	return expand(text, country != "", func(match string) (err error) {
		switch {
		case extension, match == "*", strings.Trim(match, "0123456789 -./()*") != "":
		case p.head >= 0 && !strings.HasPrefix(match, "00"):
			if match, err = p.join(country, match); err != nil {
				return err
			}
		default:
			match = international(match)
		}
		return add(match)
	})
}

// country returns the first number in the columns before tail; they may hold such as GB.
func (p *prefixColumns) country(values []string) (string, error) {
	for _, i := range p.all[:slices.Index(p.all, p.tail)] {
		if err := checkNumber(values[i]); err != nil {
			return "", err
		}
		if code := strings.TrimPrefix(compact(plain(values[i])), "00"); isDigits(code) {
			p.head = i
			return code, nil
		}
	}
	return "", nil
}

// joinable reports whether the names of the columns allow that head and tail are two halves.
func (p *prefixColumns) joinable() bool { return len(p.all) == 2 && (p.area || p.Has(colCountry)) }

// join puts the country code before a prefix, unless all prefixes begin with theirs.
func (p *prefixColumns) join(country, prefix string) (string, error) {
	digits := compact(prefix)
	repeats := strings.HasPrefix(digits, country)
	if repeats {
		p.repeating++
	}
	switch {
	case repeats && !p.area && p.joined == 0:
		return international(prefix), nil
	case country == "":
		return "", fmt.Errorf("the column %s has no country code; fill it in on each row", p.Heading(p.head))
	case !p.joinable(), !p.area && p.repeating > 0:
		return "", p.ambiguous()
	case strings.HasPrefix(digits, "0") && country != "39": // Italy keeps its 0
		return "", errors.New("a 0 follows the country code; leave it out, or write the whole prefix with +")
	}
	p.joined++
	if digits != prefix { // the node judges its groups
		return "+" + country + " " + prefix, nil
	}
	return "+" + country + digits, nil
}

// check refuses area codes that all begin with their country code.
func (p *prefixColumns) check() error {
	if p.joined > 1 && p.repeating == p.joined {
		return fmt.Errorf("each value of the column %s begins with its country code; name that column prefix, and remove %s", p.Heading(p.tail), p.Heading(p.head))
	}
	return nil
}

func (p *prefixColumns) ambiguous() error {
	return fmt.Errorf("it is unclear whether the column %s belongs before %s; if so, keep two columns named country code and area code, and if not, remove %[1]s",
		p.Heading(p.head), p.Heading(p.tail))
}

// international restores the + of a number that is not in national form.
func international(number string) string {
	if strings.HasPrefix(strings.TrimPrefix(number, "("), "0") {
		return number
	}
	return "+" + number
}
