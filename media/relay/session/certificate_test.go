package session

import "testing"

// During an upgrade, one release writes the fingerprint and another shows the certificate.
func TestTheFingerprintOfASeedNeverChanges(t *testing.T) {
	const want = "sha-256 DC:B7:33:28:D1:51:F6:AE:1B:82:FE:D1:94:A2:6D:10:57:48:B6:DC:55:36:35:E3:5C:DD:AA:76:A8:00:51:43"
	if got, err := Fingerprint([]byte("0123456789abcdef")); got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
