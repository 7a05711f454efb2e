package ringtrust

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

// source is a ring in the middle of a replacement, which notes the changes.
type source struct {
	api.RingSource
	self    string
	changes []api.RingTrustChange
}

func (s *source) Trust(context.Context) (api.RingTrust, error) {
	made := viewtest.Now.Add(-time.Hour)
	return api.RingTrust{
		Self: s.self, CA: "3f9c-2a7b-e410-77d1-0b5e", Replacing: true,
		PNs: []api.RingMember{
			{Address: viewtest.PN(1), State: api.MemberUp, Certificate: api.CertificateValid, Holder: true, Admitted: made},
			{Address: viewtest.PN(2), State: api.MemberUp, Certificate: api.CertificateValid, Token: "5d1e0c9a44b2", Admitted: made},
			{Address: viewtest.PN(3), State: api.MemberDown, Certificate: api.CertificateMissing},
			{Address: viewtest.PN(4), State: api.MemberAbsent, Certificate: api.CertificateRevoked},
		},
		Tokens: []api.RingJoinToken{{ID: "5d1e0c9a44b2", State: api.TokenValid, Created: made, Expires: made.Add(24 * time.Hour), Admitted: []string{viewtest.PN(2)}}},
	}, nil
}

func (s *source) ChangeTrust(ctx context.Context, c api.RingTrustChange) (api.RingTrust, error) {
	s.changes = append(s.changes, c)
	r, err := s.Trust(ctx)
	if c.Op == api.CreateTokenOp || c.Op == api.ReplaceCAOp {
		r.Token = "bwpn2-secret"
	}
	return r, err
}

func open(t *testing.T, self int) (*viewtest.Session, *source) {
	c, s := viewtest.Small(), &source{self: viewtest.PN(self)}
	c.Ring = s
	return viewtest.Open(t, New(), c), s
}

func TestPictures(t *testing.T) {
	s, _ := open(t, 1)
	viewtest.Golden(t, "certificates", s.Screen, s.Context)
	viewtest.Golden(t, "tokens", s.Do(viewtest.Press("T")).Screen, s.Context)
}

func TestEachChangeHasItsKeys(t *testing.T) {
	for _, c := range []struct {
		keys, shown, typed, result string
		want                       api.RingTrustChange
	}{
		{"a", "any number of PNs", "2h", "bwpn2-secret", api.RingTrustChange{Op: api.CreateTokenOp, TTL: 2 * time.Hour}},
		{"T d", "admits no more", "", "is revoked", api.RingTrustChange{Op: api.RevokeTokenOp, Token: "5d1e0c9a44b2"}},
		{"down d", "Every token is revoked", viewtest.PN(2), "is removed", api.RingTrustChange{Op: api.RemovePNOp, PN: viewtest.PN(2)}},
		{"down H", "gets the CA's key", "", "as a holder", api.RingTrustChange{Op: api.AddHolderOp, PN: viewtest.PN(2)}},
		{"H", "deletes the CA's key", "", "no holder", api.RingTrustChange{Op: api.RemoveHolderOp, PN: viewtest.PN(1)}},
		{"R", "makes a new CA", "1h", "pn ca install", api.RingTrustChange{Op: api.ReplaceCAOp, TTL: time.Hour}},
		{"I", "trusts the token's CA", "bwpn2-x", "is installed", api.RingTrustChange{Op: api.InstallCAOp, Token: "bwpn2-x"}},
		{"F", "since they lack it: " + viewtest.PN(3), "", "is trusted", api.RingTrustChange{Op: api.FinishCAOp, Force: true}},
	} {
		s, ring := open(t, 1)
		for key := range strings.FieldsSeq(c.keys) {
			s.Do(viewtest.Press(key))
		}
		s.Shows(c.shown)
		s.Do(viewtest.Type(c.typed))
		verb := words[c.want.Op][1]
		s.Do(viewtest.Point("[ " + strings.ToUpper(verb[:1]) + verb[1:]))
		if got := s.Said + strings.Join(s.Lines(), "\n"); !slices.Equal(ring.changes, []api.RingTrustChange{c.want}) || !strings.Contains(got, c.result) {
			t.Errorf("%s makes %+v, and shows\n%s", c.keys, ring.changes, got)
		}
	}
}

func TestAPNThatIsNoHolderSaysWhereToGo(t *testing.T) {
	s, _ := open(t, 2)
	if off := s.Screen.Keys(&s.Context)[0].Off; !strings.Contains(off, "do this at "+viewtest.PN(1)) {
		t.Errorf("the key for a token is off with %q", off)
	}
}
