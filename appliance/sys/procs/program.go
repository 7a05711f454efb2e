package procs

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseProgram unmaps the program's code and constants, much of which only the start has needed.
// They stay in the page cache, from which those in use are mapped again. If it fails, they stay mapped.
func releaseProgram() {
	program, _ := os.Executable()
	smaps, _ := os.ReadFile("/proc/self/smaps")
	for _, m := range unchanged(string(smaps), program) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED)
	}
}

type mapping struct{ start, end uintptr }

// unchanged returns the read-only mappings of a file in which no page differs from the file,
// as one with a relocation or a breakpoint does. See proc_pid_smaps(5).
func unchanged(smaps, file string) (found []mapping) {
	var m mapping
	clean := false
	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case !strings.HasSuffix(f[0], ":"):
			_, err := fmt.Sscanf(f[0], "%x-%x", &m.start, &m.end)
			clean = err == nil && len(f) == 6 && f[5] == file && strings.HasPrefix(f[1], "r-")
		case f[0] == "Anonymous:", f[0] == "Swap:":
			clean = clean && f[1] == "0"
		case f[0] == "VmFlags:" && clean:
			found = append(found, m)
		}
	}
	return found
}
