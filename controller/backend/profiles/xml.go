package profiles

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
)

// ExportIFC returns an owner's document, with shared sets by number.
func (a *Admin) ExportIFC(_ context.Context, owner api.IFCOwner) (api.IFCExport, error) {
	d, err := a.openServing(owner)
	if err != nil {
		return api.IFCExport{}, err
	}
	text, err := ifc.Indent(d.document.XML())
	return api.IFCExport{XML: string(text)}, err
}

// ImportIFC stores a whole subscription, or the criteria of one owner.
func (a *Admin) ImportIFC(ctx context.Context, i api.IFCImport) (api.IFCChange, error) {
	document, err := ifc.Parse(i.File)
	if err != nil {
		return api.IFCChange{}, invalid(err)
	}
	prepare := a.importProfile
	if i.Owner == (api.IFCOwner{}) {
		prepare = a.importSubscription
	}
	cmd, list, err := prepare(i, document)
	if err != nil {
		return api.IFCChange{}, err
	}
	target, count := list.Profiles[0].Owner.String(), "no criteria"
	if n := len(list.Criteria); n == 1 {
		count = "1 criterion for " + serverNames(list.Criteria)
	} else if n > 1 {
		count = fmt.Sprintf("%d criteria for %s", n, serverNames(list.Criteria))
	}
	change := api.IFCChange{Criteria: list.Criteria, Warnings: append(document.Warnings, a.warnings(ctx, list)...)}
	if i.DryRun {
		change.Warnings = append(change.Warnings, a.emergencyWarnings(cmd)...)
		change.Text = fmt.Sprintf("dry run: the profile of %s would have %s", target, count)
		return change, nil
	}
	change.Text = fmt.Sprintf("the profile of %s now has %s", target, count)
	return a.commitWithTrust(ctx, cmd, "ifc import", target, change)
}

// importProfile gives an owner the content of one profile, and keeps the owner's identities.
func (a *Admin) importProfile(i api.IFCImport, document *ifc.Document) (cmd state.Command, list api.IFCList, _ error) {
	d, err := a.open(i.Owner)
	if err != nil {
		return cmd, list, err
	}
	if len(document.Profiles) > 1 && !slices.Contains(identities(document), d.owner.Name) {
		return cmd, list, api.Errorf(api.Invalid, "none of the %d service profiles is that of %s", len(document.Profiles), d.owner).
			Advise("keep one in the file, or name no owner")
	}
	index, _ := document.Find(d.owner.Name)
	imported := document.Profiles[index]
	imported.Identities = d.profile().Identities
	*d.profile() = imported
	appendProfile(&list, d)
	cmd, err = a.command(d)
	return cmd, list, err
}

func (a *Admin) importSubscription(i api.IFCImport, document *ifc.Document) (cmd state.Command, list api.IFCList, _ error) {
	impi := document.PrivateID
	if impi == "" {
		return cmd, list, api.Errorf(api.Invalid, "the document names no subscriber").Advise("give --user, --set, --all or --psi")
	}
	cmd, err := hss.PutUserData(a.State, i.File)
	if err != nil {
		return cmd, list, invalid(err)
	}
	if _, ok := a.State.Subscription(impi); !ok && cmd.PutProfile.Subscriber != nil {
		return cmd, list, api.Errorf(api.NotFound, "there is no subscriber %q, and User-Data has no password", impi).
			Advise("first run: bellwether subscriber add " + api.ShellQuote(impi))
	}
	old, _ := hss.Subscription(a.State, impi)
	kept := identities(document)
	if lost := slices.DeleteFunc(identities(old), func(uri string) bool { return slices.Contains(kept, uri) }); len(lost) > 0 && !i.Force {
		return cmd, list, api.Errorf(api.Conflict, "%s would lose %s", impi, strings.Join(lost, ", ")).
			Advise("give --user to import only the criteria").OrForce()
	}
	appendSubscription(&list, document)
	return cmd, list, a.dryRun(cmd)
}

func identities(document *ifc.Document) (uris []string) {
	for _, p := range document.Profiles {
		for _, id := range p.Identities {
			uris = append(uris, id.URI)
		}
	}
	return uris
}
