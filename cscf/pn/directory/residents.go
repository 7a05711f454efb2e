package directory

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/api"
	"bellwether/cscf/service/dialplan"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// A user belongs to a site, whose PNs keep the user's copy before any phone has registered.

// siteName is a user's record with the name of the site. For the site that a PN has by default it
// has the PN's address, which stays when the PN is renamed.
const siteName = "site"

// CopyLifetime is for how long a PN keeps a user who has registered through it, or has left its site.
const CopyLifetime = 90 * 24 * time.Hour

// residentsInterval is how often a PN looks for copies of its site's users that are about to expire.
const residentsInterval = time.Hour

// siteReference returns the value of siteName for the site of a PN.
func siteReference(sites dialplan.Sites, pn string) string { return cmp.Or(sites.PNs[pn].Site, pn) }

// SiteOf returns the site of a user by the directory, or "".
func (dir *Directory) SiteOf(aor string) string {
	dir.plan.mu.Lock()
	defer dir.plan.mu.Unlock()
	return dir.Sites().SiteOf(dir.plan.userSites[strings.TrimPrefix(aor, "sip:")])
}

// FindSite returns the value of siteName for a site, or for a PN of it, as an operator names them.
func (dir *Directory) FindSite(name string) (string, error) {
	sites, members := dir.Sites(), dir.members()
	i := slices.IndexFunc(members, func(pn string) bool { return strings.EqualFold(sites.SiteOf(pn), name) })
	if i < 0 {
		i = slices.Index(members, dir.Resolve(name))
	}
	if i < 0 {
		return "", api.Errorf(api.NotFound, "no PN is at a site %.64q", name).Advise("see 'bellwether pn list'")
	}
	return siteReference(sites, members[i]), nil
}

// MoveUser has a subscriber belong to a site, and reports whether that is a change.
func (dir *Directory) MoveUser(ctx context.Context, aor, site string, dryRun bool) (bool, error) {
	reference, err := dir.FindSite(site)
	if err != nil {
		return false, err
	}
	u, err := dir.User(ctx, aor)
	switch sites := dir.Sites(); {
	case err != nil, sites.SiteOf(u.Site) == sites.SiteOf(reference):
		return false, err
	case dryRun:
		return true, nil
	case u.Password == nil:
		return false, api.Errorf(api.NotFound, "there is no subscriber %q", numberIn(aor))
	}
	return true, dir.Put(ctx, aor, textRecord(heldName(siteName, u.Since), reference))
}

// moveResidents gives the users with one value of siteName another.
func (dir *Directory) moveResidents(ctx context.Context, from, to string) error {
	dir.plan.mu.Lock()
	users := maps.Clone(dir.plan.userSites)
	dir.plan.mu.Unlock()
	maps.DeleteFunc(users, func(_, site string) bool { return site != from })
	moves, ctx := errgroup.WithContext(ctx)
	moves.SetLimit(keepWidth)
	for impi := range users {
		moves.Go(func() error {
			u, err := dir.User(ctx, impi)
			if err != nil || u.Site != from {
				return err
			}
			return dir.Put(ctx, u.AOR, textRecord(heldName(siteName, u.Since), to))
		})
	}
	return moves.Wait()
}

// missingResidents returns the users of this PN's site that it does not keep, or not for long.
func (dir *Directory) missingResidents() (users []string) {
	dir.plan.mu.Lock()
	sites := dir.Sites()
	for impi, site := range dir.plan.userSites {
		if sites.SiteOf(site) == sites.SiteOf(sites.Self) {
			users = append(users, "sip:"+impi)
		}
	}
	dir.plan.mu.Unlock()
	keeper := chord.Keeper(dir.self, 0).Name
	return slices.DeleteFunc(users, func(aor string) bool {
		stored := dir.peers.Ring.Copy(aor).Records
		kept := slices.ContainsFunc(stored, func(r chord.Record) bool { return r.Name == keeper && (r.TTL == 0 || r.TTL > CopyLifetime/2) })
		return kept || slices.Contains(holdersOf(stored).ended, dir.listed(aor).Since) // the directory may be a moment behind
	})
}

func (dir *Directory) keeperRecord() kv.Record {
	return plain([]chord.Record{chord.Keeper(dir.self, CopyLifetime)})[0]
}

// keepResidents fetches the users of this PN's site until the PN is closed.
func (dir *Directory) keepResidents() {
	for retry := KeepRetry; ; {
		fetches, ctx := errgroup.WithContext(dir.ctx)
		fetches.SetLimit(keepWidth)
		for _, aor := range dir.missingResidents() {
			fetches.Go(func() error { return cmp.Or(ctx.Err(), dir.Put(ctx, aor, dir.keeperRecord())) })
		}
		pause := residentsInterval
		if err := fetches.Wait(); err != nil {
			pause, retry = retry, min(2*retry, AuditInterval)
		} else {
			retry = KeepRetry
		}
		select {
		case <-dir.ctx.Done():
			return
		case <-dir.copies.residents:
		case <-time.After(pause):
		}
	}
}
