//go:build soak

package release

import (
	"os"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
)

func TestRestoresTheBackupAtOtherAddresses(t *testing.T) {
	eachStored(t, anyRelease, func(t *testing.T, r *release) {
		n, host := r.unpack(t), loopback.Network()
		check(t, os.RemoveAll(n.DataDir()))
		n.Address, n.Service = host(1), host(11)
		n.Within = []string{"env"} // its metrics stay at their default address, so readyz is not asked
		n.mustRun(t, "backup restore --key backup.key backup.tar --yes --cluster-address "+n.Address.String()+" --service-address "+n.Service.String())
		r.start(t, n)
		n.wantAuthenticated(t, r.contents.Phones)
	})
}
