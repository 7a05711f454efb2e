package virtual

import (
	"maps"
	"slices"
)

// Image returns a copy of the host's files, by path.
func (h *Host) Image() map[string][]byte {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	image := map[string][]byte{}
	for name, f := range h.disk.files {
		image[name] = slices.Clone(f.data)
	}
	return image
}

// SetImage replaces the files of a host that is off.
func (h *Host) SetImage(image map[string][]byte) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.disk.files = map[string]*inode{}
	for name, data := range image {
		h.disk.files[name] = &inode{data: slices.Clone(data), synced: len(data)}
	}
	h.disk.durable = maps.Clone(h.disk.files)
}
