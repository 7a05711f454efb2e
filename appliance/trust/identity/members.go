package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/durable"
	"bellwether/controller/state"
)

// MembersFile, in the data directory, is a copy of the cluster state's membership. With it a
// node finds the other nodes before it has a log.
const MembersFile = "members.json"

// Members returns the membership that a node last saved, or else cluster.controllers.
func Members(cfg *config.Config) (state.Membership, error) {
	m, err := SavedMembers(cfg.Node.DataDir)
	if err == nil && m.Revision == 0 {
		m = cfg.InitialMembership()
	}
	return m, err
}

// SavedMembers returns the membership that a node last saved, or else revision 0 without members.
func SavedMembers(dataDir string) (state.Membership, error) {
	path := filepath.Join(dataDir, MembersFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return state.Membership{}, nil
	}
	var m state.Membership
	if err != nil {
		return m, fmt.Errorf("read the list of nodes: %w", err)
	}
	if err = json.Unmarshal(text, &m); err == nil {
		err = m.Validate()
	}
	if err != nil {
		return state.Membership{}, fmt.Errorf("%s is damaged: %w; copy the file from another node", path, err)
	}
	return m, nil
}

// SaveMembers stores a membership for Members. Revision 0 removes the copy.
func SaveMembers(dataDir string, m state.Membership) error {
	path := filepath.Join(dataDir, MembersFile)
	if m.Revision == 0 {
		return os.RemoveAll(path)
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(path, append(text, '\n'), 0o600)
}
