package pn

import "bellwether/controller/state"

// Users' services and extensions are shared records of the dial plan.
const (
	mmtelPrefix      = dialPrefix + "mmtel/"      // and a shard: state.MMTel by IMPI
	extensionsPrefix = dialPrefix + "extensions/" // and a shard: state.Extension by number

)

func mmtelKey(impi string) string { return shardOf(mmtelPrefix, impi, userShards) }

// addServices adds the user's services and the extension of a change; empty ones are deleted.
func (c changeSet) addServices(d *state.DialPlanChange) {
	if u := d.PutMMTel; u != nil && u.Empty() {
		c.add(mmtelKey(u.IMPI), u.IMPI, nil)
	} else if u != nil {
		c.add(mmtelKey(u.IMPI), u.IMPI, u)
	}
	if e := d.PutExtension; e != nil && e.Empty() {
		c.add(shardOf(extensionsPrefix, e.Number, userShards), e.Number, nil)
	} else if e != nil {
		c.add(shardOf(extensionsPrefix, e.Number, userShards), e.Number, e)
	}
}

// applyMMTel leaves the users who are not in the directory yet to applyDirectory.
func (p *PN) applyMMTel(changed map[string][]byte) error {
	var cmds []state.Command
	for impi, value := range changed {
		if _, ok := p.state().Subscription(impi); ok {
			cmds = append(cmds, putMMTel(impi, value))
		}
	}
	return p.applyCommands(cmds...)
}

func putMMTel(impi string, value []byte) state.Command {
	var u state.MMTel
	if decoding.Unmarshal(value, &u) != nil { // deleted or damaged
		u = state.MMTel{}
	}
	u.IMPI = impi
	return u.Put()
}

func (p *PN) applyExtensions(changed map[string][]byte) error {
	var cmds []state.Command
	for number, value := range changed {
		var e state.Extension
		if decoding.Unmarshal(value, &e) != nil { // deleted or damaged
			e = state.Extension{}
		}
		e.Number = number
		cmds = append(cmds, e.Put())
	}
	return p.applyCommands(cmds...)
}
