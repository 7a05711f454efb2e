package joining

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
)

func TestStatusFollowsTheCertificateFiles(t *testing.T) {
	f := found(t)
	r := &Renewer{Dir: identity.Dir(filepath.Dir(f.book.Dir)), CADir: f.book.Dir, Node: "n1"}
	today := time.Now()
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(today))
		for range 2 {
			<-time.After(time.Second)
			renewed, err := r.Renew(t.Context())
			if got, _, _ := r.Status(); err != nil || !got.NotAfter.Equal(renewed.NotAfter) {
				t.Fatalf("after a renewal until %v (%v) the status says %v", renewed.NotAfter, err, got.NotAfter)
			}
		}
		key := filepath.Join(r.Dir, pki.NodeKeyFile)
		if err := os.Rename(key, key+".away"); err != nil {
			t.Fatal(err)
		}
		<-time.After(statusCachedFor)
		for range 2 {
			if _, _, err := r.Status(); err == nil {
				t.Error("a missing key is not reported")
			}
		}
		if err := os.Rename(key+".away", key); err != nil {
			t.Fatal(err)
		}
		if _, _, err := r.Status(); err != nil {
			t.Errorf("after the repair: %v", err)
		}
	})
}
