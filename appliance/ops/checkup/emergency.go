package checkup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
)

// maxNumbers is how many emergency numbers a finding lists.
const maxNumbers = 4

// emergency reports each site's way to the emergency services, and its problems. It has no
// finding if the node or PN does not run, or has never had a trunk.
func emergency(ctx context.Context, c *api.Client) []Finding {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	access, _ := c.EmergencyAccess(ctx)
	all := emergencyFindings(access)
	if len(access.Sites) > 0 && access.Sites[0].PN != "" {
		status, _ := c.Status(ctx) // else the addresses stay
		for i, f := range all {
			all[i].Text = status.PNNames().In(f.Text)
		}
	}
	return all
}

func emergencyFindings(access api.EmergencyAccess) (all []Finding) {
	for _, s := range access.Sites {
		stops := func(p api.EmergencyProblem) bool {
			return p.PN == s.PN && (p.Kind == "no_route" || p.Kind == "trunks_down")
		}
		if len(s.Numbers) > 0 && !slices.ContainsFunc(access.Problems, stops) {
			all = append(all, Finding{What: "emergency", Result: OK, Text: describeSite(s)})
		}
	}
	if n := access.OwnCallerIDs; n > 0 && len(all) > 0 {
		all = append(all, Finding{What: "emergency", Result: OK, Text: fmt.Sprintf("users who show an emergency caller id of their own: %d; see 'bellwether caller list'", n)})
	}
	for _, p := range access.Problems {
		all = append(all, Finding{"emergency", Warning, p.Text, p.WhatToDo})
	}
	return all
}

func describeSite(s api.EmergencySite) string {
	text := "calls"
	if s.PN != "" {
		text += " of PN " + s.PN
	}
	if text += " to " + strings.Join(s.Numbers[:min(len(s.Numbers), maxNumbers)], ", "); len(s.Numbers) > maxNumbers {
		text += " and others"
	}
	if len(s.Trunks) == 0 {
		text += " leave by the cluster"
	} else {
		text += " leave by trunk " + s.Trunks[0] + ", caller id " + cmp.Or(s.CallerID, "none")
	}
	if s.Elsewhere {
		text += "; that is another site, whose location the emergency services may see"
	}
	return text
}
