package shm

import (
	"path/filepath"
	"testing"
)

func TestTheNextMappingHasTheContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "memory")
	for want := range byte(3) {
		memory, unmap, err := Map(path, 10_000)
		if err != nil {
			t.Fatal(err)
		}
		if memory[9999] != want {
			t.Errorf("the last byte is %d, want %d", memory[9999], want)
		}
		memory[9999]++
		unmap()
	}
}
