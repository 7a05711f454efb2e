package api

import "fmt"

// OffloadSetting is the cluster setting for forwarding RTP in the kernel.
const OffloadSetting = "media.offload"

// Values of OffloadSetting (auto, on, off) and of Offload.State (on, off, failed).
const (
	OffloadAuto   = "auto"
	OffloadOn     = "on"
	OffloadOff    = "off"
	OffloadFailed = "failed"
)

// Offload says whether a node's kernel forwards plain RTP.
type Offload struct {
	State   string `json:"state"`           // on, off or failed
	Cause   string `json:"cause,omitempty"` // why it is not on
	Streams int    `json:"streams"`         // in the kernel now, one for each direction
}

// Summary leaves out the cause.
func (o Offload) Summary() string {
	switch {
	case o.State != OffloadOn:
		return o.State
	case o.Streams == 1:
		return "on, 1 stream in the kernel"
	}
	return fmt.Sprintf("on, %d streams in the kernel", o.Streams)
}
