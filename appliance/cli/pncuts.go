package cli

import (
	"cmp"

	"bellwether/controller/api"
)

// printCuts lists the pairs of PNs without a direct link, below the table of pn list.
func (a *app) printCuts(cuts []api.RingCut, names api.PNNames) error {
	if len(cuts) == 0 {
		return nil
	}
	if err := a.printLine(""); err != nil {
		return err
	}
	t := a.table(a.out, "PN", "HAS NO DIRECT LINK TO", "FORWARDED BY")
	for _, c := range cuts {
		t.add(names.Of(c.One), names.Of(c.Other), cmp.Or(names.Of(c.Via), "none; restore the network between them"))
	}
	return t.end()
}
