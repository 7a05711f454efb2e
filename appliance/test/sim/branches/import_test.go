//go:build !race || soak

package branches

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

//test:long
func TestThousandsOfRowsAreImportedOverASlowWAN(t *testing.T) {
	simulate(t, 4, 1, 0, func(f *firm) {
		var source *pnadmin.Source // of the ordinary node
		for _, b := range f.branches {
			source = pnadmin.New(b.PN, pnadmin.Config{Self: b.peer(), Domain: domain, Dir: f.TempDir(), Log: slog.New(slog.DiscardHandler)})
		}
		f.setRoundTrip(600 * time.Millisecond)
		time.Sleep(10 * time.Second)
		rows := make([]api.SubscriberUpdate, 2000)
		for i := range rows {
			impi := fmt.Sprint(50000+i, "@", domain)
			rows[i].IMPI, rows[i].HA1 = impi, provisioning.Algorithms{}.Credentials(impi, domain, "secret")
		}
		for _, want := range []int{len(rows), 0} {
			began := time.Now()
			result, err := source.MergeSubscribers(f.Context(), rows, false, func(api.MergeProgress) {})
			f.must(err)
			took := time.Since(began)
			if f.Logf("%s in %v", result.Summary(), took); result.Added != want || took > 30*time.Second {
				f.Errorf("want %d added within 30 s", want)
			}
		}
	})
}
