package directory

import (
	"context"
	"errors"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/service/dialplan"
)

// Names returns those of the ring's PNs, as this one knows them.
func (dir *Directory) Names() api.PNNames {
	names, sites := api.PNNames{}, dir.Sites()
	for _, pn := range dir.members() {
		names[pn] = sites.PNs[pn].Name
	}
	return names
}

// CheckName says why a text cannot name a PN.
func CheckName(name string) error {
	_, err := renamed(dialplan.Sites{}, nil, "", api.PNSettings{Name: &name})
	return err
}

// NameSelf gives this PN a name. It may have just joined, and lack the names of the others.
func (dir *Directory) NameSelf(ctx context.Context, name string) error {
	if err := dir.fetchLocations(ctx); err != nil {
		return err
	}
	return dir.SetPN(ctx, string(dir.self), api.PNSettings{Name: &name})
}

var errPartial = errors.New("some PNs are not reached")

// ProposeName names this PN if it has no name, and this one is valid and new to the ring. It
// fails while the names of the others cannot be known.
func (dir *Directory) ProposeName(ctx context.Context, name string) error {
	self := string(dir.self)
	if dir.Sites().PNs[self].Name != "" || CheckName(name) != nil {
		return nil
	}
	if _, down := dir.peers.SuperNodes(); len(down) > 0 {
		return errPartial
	}
	if err := dir.fetchLocations(ctx); err != nil {
		return err
	}
	if sites := dir.Sites(); sites.PNs[self].Name != "" || isTaken(sites, self, name) {
		return nil
	}
	if err := errors.Join(dir.SetPN(ctx, self, api.PNSettings{Name: &name}), dir.fetchLocations(ctx)); err != nil {
		return err
	}
	if isTaken(dir.Sites(), self, name) { // in the same moment; of two such PNs at least the later sees it
		return dir.SetPN(ctx, self, api.PNSettings{Name: new("")})
	}
	return nil
}

// isTaken reports whether another PN, also a former one, has a name as its own or its site's. A
// PN with that name would be at that site, and make its emergency calls from there.
func isTaken(sites dialplan.Sites, self, name string) bool {
	for pn, l := range sites.PNs {
		if pn != self && (strings.EqualFold(l.Name, name) || strings.EqualFold(l.Site, name)) {
			return true
		}
	}
	return false
}

func (dir *Directory) fetchLocations(ctx context.Context) error {
	err := errors.Join(dir.putKept(ctx, indexKey), dir.putKept(ctx, locationsKey))
	dir.refreshPlan(dialSettingsKey, locationsKey)
	return err
}
