//go:build integration || soak

package calls

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// outsideTransfers connect the party of a trunk, who plays farHz, to another one.
var outsideTransfers = map[string]func(caller, target trunk) *dialog{
	"blind": func(caller, target trunk) *dialog {
		d := caller.provider.dial(caller.p.user)
		caller.p.transfers(caller.p.answered(), aor(target.provider.user))
		return d
	},
	"attended": func(caller, target trunk) *dialog {
		p, d := caller.p, caller.provider.dial(caller.p.user)
		first, second := p.answered(), p.dial(target.provider.user)
		_, to, _ := strings.Cut(second.to, ";tag=")
		_, from, _ := strings.Cut(second.from, ";tag=")
		p.transfers(first, aor(target.provider.user)+"?Replaces="+url.QueryEscape(second.callID+";to-tag="+to+";from-tag="+from))
		p.receives("BYE", second.callID)
		return d
	},
	"by an attendant": func(caller, target trunk) *dialog {
		p, number := caller.p, "7"+caller.p.user
		menu := filepath.Join(p.system.files, number+".yaml")
		must(p.t, os.WriteFile(menu, fmt.Appendf(nil, "menus: {main: {prompt: %s, keys: {1: transfer %s}}}", longGreeting, target.provider.user), 0o600))
		p.system.run(p.t, "attendant set "+number+" "+menu)
		d := caller.provider.dial(number)
		caller.provider.hears(farHz)
		caller.provider.press(d, "1")
		return d
	},
}

func (p *phone) transfers(d *dialog, uri string) {
	p.wants(p.request(d, "REFER", body{}, "Refer-To: <"+uri+">"), 202)
	p.receives("NOTIFY", "SIP/2.0 200 OK")
	p.hangUp(d)
}

// transferOutside checks the audio between two outside parties, and the end of their call.
func transferOutside(p *phone, connect func(caller, target trunk) *dialog) {
	caller, target := newTrunk(p).(trunk), newTrunk(p.system.register(p.t, habits{})).(trunk)
	target.provider.play(targetHz)
	d := connect(caller, target)
	caller.provider.hears(targetHz)
	target.provider.hears(farHz)
	caller.provider.hangUp(d)
	target.provider.receives("BYE")
}
