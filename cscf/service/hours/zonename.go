package hours

import (
	"regexp"
	"strings"
)

var zoneWord = regexp.MustCompile(`[A-Za-z]+`)

// oddWords are those of the IANA database that are not a capital and small letters.
var oddWords = strings.Fields("of es au US UTC UCT GMT CET EET MET WET EST EDT CST CDT MST MDT PST PDT HST NZ CHAT GB SU PRC ROC ROK ACT LHI NSW IN " +
	"McMurdo DumontDUrville ComodRivadavia DeNoronha EasterIsland BajaNorte BajaSur")

// ZoneName spells the name of a zone as the IANA database does, whatever its letter case. That
// spelling is the one to store: a node of an earlier release reads no other. An unknown name stays.
func ZoneName(text string) string {
	text = strings.TrimSpace(text)
	if _, ok := loadZone(text); ok {
		return text
	}
	name := zoneWord.ReplaceAllStringFunc(text, func(word string) string {
		for _, odd := range oddWords {
			if strings.EqualFold(odd, word) {
				return odd
			}
		}
		return strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
	})
	if _, ok := loadZone(name); ok {
		return name
	}
	return text
}
