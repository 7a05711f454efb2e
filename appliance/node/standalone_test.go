package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
)

func TestAnUnchangedConfigurationNeedsNoWrite(t *testing.T) {
	file, cfg := filepath.Join(t.TempDir(), "config.json"), new(config.Config)
	if err := errors.Join(writeConfig(file, cfg), os.Mkdir(file+".new", 0o700), writeConfig(file, cfg)); err != nil {
		t.Error(err)
	}
}

func TestAStandaloneNodeGetsItsCertificatesFromABackup(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(dir+"/pki", 0o700), os.WriteFile(dir+"/pki/ca.pem", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	_, err := identity.Load(dir, "n1")
	if got := identityError(&config.Config{Standalone: true}, err).Error(); !strings.Contains(got, "backup restore") || strings.Contains(got, "another") {
		t.Error(got)
	}
}
