package provisioning

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/provisioning/sheet"
)

// sense is what a column says of an account with its yes, or its 1.
type sense int

const (
	meansEnabled sense = iota + 1
	meansDisabled
	// A column status has as many vocabularies as there are systems, and may be about presence.
	meansStatus
	// A column state may be part of an address, so only a word such as disabled counts there.
	meansState
)

// The words are folded, and model-compiled from the exports of FusionPBX, 3CX, Open5GS and others.
var (
	yesWords = strings.Fields("1 true t yes y on x wahr ja j vrai oui si sí verdadero sim vero waar checked ✓ ✔")
	noWords  = strings.Fields("0 false f no n off falsch nein faux non falso não nao nee onwaar unchecked ✗ ✘")

	enabledWords  = strings.Fields("enabled enable active activated aktiv aktiviert actif activé activo habilitado ativo attivo servicegranted")
	disabledWords = strings.Fields("disabled disable inactive deactivated deactive notactive notenabled suspended blocked locked barred banned " +
		"deleted terminated cancelled canceled expired inaktiv deaktiviert gesperrt inactif désactivé inactivo deshabilitado inativo operatordeterminedbarring")

	// accountWords may stand before or after the word that gives a heading its sense.
	accountWords = strings.Fields("is account user extension ext subscriber sip line")
)

// senseOf returns that of a heading, or 0. voicemail_enabled is not about the account.
func senseOf(heading string) sense {
	name := sheet.Fold(heading)
	if name == "subscriberstatus" { // 0 is SERVICE_GRANTED (TS 29.272 §7.3.29)
		return meansDisabled
	}
	if _, remark, _ := strings.Cut(heading, "("); aboutMailbox.MatchString(remark) {
		return 0
	}
	names := []string{name}
	for _, word := range accountWords {
		names = append(names, strings.TrimPrefix(name, word), strings.TrimSuffix(name, word))
	}
	for _, name := range names {
		switch {
		case slices.Contains(enabledWords, name):
			return meansEnabled
		case slices.Contains(disabledWords, name):
			return meansDisabled
		case name == "status":
			return meansStatus
		case name == "state":
			return meansState
		}
	}
	return 0
}

// verdict is what a cell says of its account.
type verdict int

const (
	enabled verdict = iota
	disabled
	blank
	unreadable
)

func (s sense) read(cell string) verdict {
	text := strings.TrimPrefix(sheet.Trim(sheet.Literal(cell)), "'")
	if text == "" || sheet.NoValue(text) {
		return blank
	}
	word := sheet.Fold(text)
	if whole, fraction, _ := strings.Cut(strings.ReplaceAll(text, ",", "."), "."); word == "" || strings.Trim(whole, "+-0123456789") == "" && strings.Trim(fraction, "0") == "" {
		word = whole // a sign or a mark counts, and 1.0 is 1
	}
	if s == meansState && !slices.Contains(disabledWords, word) {
		return enabled
	}
	yes, no := slices.Contains(yesWords, word), slices.Contains(noWords, word)
	if s == meansDisabled {
		yes, no = no, yes
	}
	switch {
	case yes || slices.Contains(enabledWords, word):
		return enabled
	case no || slices.Contains(disabledWords, word):
		return disabled
	}
	return unreadable
}

// statusColumn says whether the accounts of a file are enabled.
type statusColumn struct {
	index   int
	heading string
	sense   sense
}

func statusColumns(h *header) (all []statusColumn) {
	for i, name := range h.Names {
		if s := senseOf(name); s != 0 {
			all = append(all, statusColumn{i, h.Heading(i), s})
		}
	}
	return all
}

// apply notes in a record why it is skipped, or what is in doubt. It repeats no cell, which may
// be a secret that has slipped.
func (c statusColumn) apply(r *record, cell string) {
	switch v := c.sense.read(cell); {
	case v == disabled:
		r.skip = fmt.Sprintf("the column %s says that it is disabled", c.heading)
		// In a column status, 0 or off may mean something else than the end of an account.
		if c.sense != meansStatus || meansState.read(cell) == disabled {
			r.disabled = r.skip
		}
	case v == enabled && c.sense != meansState:
		r.enabled = true
	case v == unreadable && c.sense != meansStatus:
		r.skip = fmt.Sprintf("the column %s does not say whether it is enabled (write yes or no)", c.heading)
	case v == unreadable, v == blank && c.sense == meansEnabled:
		r.doubt = fmt.Sprintf("the column %s does not say whether it is enabled", c.heading)
	}
}

// jsonScalar returns the text of a JSON value, also of a number as MongoDB's canonical JSON has it.
func jsonScalar(value json.RawMessage) string {
	var wrapped map[string]string
	if json.Unmarshal(value, &wrapped) == nil && len(wrapped) == 1 {
		for _, number := range wrapped {
			return number
		}
	}
	return strings.Trim(string(value), `"`)
}
