// Package tshark reads capture files with Wireshark's dissectors.
package tshark

import (
	"context"
	"os/exec"
	"strings"
)

// Fields returns a line of tab-separated values for each packet that passes a
// display filter. Spaces separate the names of the fields.
func Fields(ctx context.Context, file, filter, fields string, flags ...string) (string, error) {
	args := append([]string{"-r", file, "-Y", filter, "-T", "fields"}, flags...)
	for field := range strings.FieldsSeq(fields) {
		args = append(args, "-e", field)
	}
	out, err := exec.CommandContext(ctx, "tshark", args...).Output()
	return string(out), err
}
