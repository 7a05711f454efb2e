package identity

import (
	"os"
	"path/filepath"
	"strings"

	"bellwether/appliance/sys/durable"
)

// refusalFile lies beside the Raft log, so a rejoin or a restore sets it aside too.
func refusalFile(dataDir string) string { return filepath.Join(dataDir, "raft", "refused") }

// SaveRefusal records why the cluster has refused the node of a data directory.
func SaveRefusal(dataDir string, why error) error {
	return durable.WriteFile(refusalFile(dataDir), []byte(why.Error()+"\n"), 0o600)
}

// ClearRefusal is for a node that tries again.
func ClearRefusal(dataDir string) error { return os.RemoveAll(refusalFile(dataDir)) }

// Refusal returns why the cluster has refused the node since its last start; "" if it has not.
func Refusal(dataDir string) string {
	text, _ := os.ReadFile(refusalFile(dataDir)) // most nodes have none
	return strings.TrimSpace(string(text))
}
