package p2p

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/smallfile"
)

// SettingsFile is the path of the settings of a directory's PN.
func SettingsFile(dir string) string { return filepath.Join(dir, settingsFile) }

// Load reads the settings of a directory's PN. What is wrong in the file is config.Problems.
func Load(dir string) (s Settings, err error) {
	file := SettingsFile(dir)
	b, err := smallfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("%s %w", dir, ErrNoPN)
	} else if err != nil {
		return s, err
	}
	err = config.ParseJSON(file, b, &s, func() []config.KeyProblem { return s.problems() })
	if s.Version > settingsVersion { // whose keys are no mistakes
		return s, fmt.Errorf("read %s: it has version %d, and this program supports %d", file, s.Version, settingsVersion)
	}
	return s, err
}

func (s Settings) problems() (all []config.KeyProblem) {
	const restore = "restore it from a backup"
	refuse := func(wrong bool, key, what, write string) {
		if wrong {
			all = append(all, config.KeyProblem{Key: key, What: what, Write: write})
		}
	}
	refuse(s.Version < 1, "version", "is missing", restore)
	refuse(s.Ring.Domain == "", "ring.domain", "is missing", restore)
	_, errDomain := NewRing(s.Ring.Domain, nil)
	refuse(s.Ring.Domain != "" && errDomain != nil, "ring.domain", "is not a domain", "copy it from the pn.json of another PN")
	refuse(len(s.Ring.Secret) != secretSize, "ring.secret", "is missing or damaged", "copy it from the pn.json of another PN")
	refuse(!s.Address.IsValid(), "address", "is missing", "write the IP address with which this PN has joined")
	refuse(s.SIPPort == 0 || s.SIPPort == 65535, "sip_port", fmt.Sprint("is ", s.SIPPort), "write a port from 1 to 65534, such as 5060")
	refuse(s.RingPort == 0, "ring_port", "is 0", "write the port with which this PN has joined, by default 7500")
	refuse(s.RingPort != 0 && s.RingPort == s.SIPPort, "ring_port", "is also sip_port", "write the ports with which this PN has joined, by default 7500 and 5060")
	refuse(s.keepDays() < 0 || s.keepDays() > maxKeepDays, "cdr_keep_days", fmt.Sprint("is ", s.keepDays()), fmt.Sprintf("write up to %d days, or 0 for no call records", maxKeepDays))
	refuse(s.Certificate != "" && s.Key == "", "tls_certificate", "needs tls_key", "write there the path of the key's PEM file")
	refuse(s.BackupHook != "" && !filepath.IsAbs(s.BackupHook), "backup_hook", "is not an absolute path", `write one such as "/usr/local/bin/copy-backup"`)
	return append(all, s.WebSocketProblems([2]string{"ws_port", "wss_port"})...)
}
