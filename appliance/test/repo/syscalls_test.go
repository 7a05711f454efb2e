//go:build integration || soak

package repo

import (
	"go/ast"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// confined has, for each unit with a filter of system calls, the packages that its program starts from.
var confined = map[string][]string{
	"bellwether.service":           {"appliance/node"},
	"bellwether-pn.service":        {"appliance/ops/p2p", "appliance/sys/supervisor", "appliance/sys/procs"},
	"bellwether-addresses.service": {"appliance/cmd/addresses"},
	"bellwether-esp@.service":      {"appliance/cmd/addresses"},
	"bellwether-offload@.service":  {"appliance/cmd/addresses"},
}

// notReached are the files whose forbidden calls a unit's program imports, and never makes.
var notReached = map[string]func(unit string) bool{
	"appliance/sys/rtpbpf/inprocess.go": func(string) bool { return true },                                 // for tests and benchmarks
	"appliance/sys/durable/rewrite.go":  func(string) bool { return true },                                 // as root
	"controller/admin/serve.go":         func(unit string) bool { return unit == "bellwether-pn.service" }, // its socket is private
	"controller/machine/clockstep.go":   func(unit string) bool { return unit == "bellwether-pn.service" }, // only a cluster asks
}

// protections are the settings that forbid calls whatever SystemCallFilter says (systemd.exec(5)).
var protections = map[string][]string{
	"ProtectClock=yes":         {"@clock"},
	"PrivateDevices=yes":       {"@raw-io"},
	"ProtectKernelModules=yes": {"@module"},
	"ProtectKernelLogs=yes":    {"syslog"},
	"ProtectHostname=yes":      {"sethostname", "setdomainname"},
	"RestrictNamespaces=yes":   {"setns", "unshare"},
}

// syscallSets are systemd's sets of system calls, such as @clock, with their members.
type syscallSets map[string][]string

func readSyscallSets(t *testing.T) syscallSets {
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", "syscall-filter").Output()
	if err != nil {
		t.Fatalf("systemd-analyze syscall-filter: %v", err)
	}
	sets, set := syscallSets{}, ""
	for line := range strings.Lines(string(out)) {
		switch word := strings.TrimSpace(line); {
		case strings.HasPrefix(line, "@"):
			set = word
		case word != "" && !strings.HasPrefix(word, "#"):
			sets[set] = append(sets[set], word)
		}
	}
	return sets
}

// put enters calls, and the members of sets, into a filter.
func (s syscallSets) put(filter map[string]bool, allowed bool, names ...string) {
	for _, name := range names {
		if strings.HasPrefix(name, "@") {
			s.put(filter, allowed, s[name]...)
		} else {
			filter[plainName(name)] = allowed
		}
	}
}

// filterOf says of each system call whether a unit allows it.
func (s syscallSets) filterOf(unit string) map[string]bool {
	filter, lines := map[string]bool{}, strings.Split(unit, "\n")
	s.put(filter, false, "@known")
	s.put(filter, true, "@default", "syscall") // unix.Syscall is judged by its number
	for _, line := range lines {
		if names, ok := strings.CutPrefix(line, "SystemCallFilter="); ok {
			names, denies := strings.CutPrefix(names, "~")
			s.put(filter, !denies, strings.Fields(names)...)
		}
	}
	for _, line := range lines {
		s.put(filter, false, protections[line]...)
	}
	return filter
}

// plainName is the same for clock_gettime, ClockGettime and SYS_CLOCK_GETTIME.
func plainName(name string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "SYS_")), "_", "")
}

// syscallsIn returns what a file calls in the packages unix, syscall and os, and its numbers of system calls.
func syscallsIn(file *ast.File) (names []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		call, called := n.(*ast.CallExpr)
		if called {
			n = call.Fun
		}
		if s, ok := n.(*ast.SelectorExpr); ok && (called || strings.HasPrefix(s.Sel.Name, "SYS_")) {
			if pkg, ok := s.X.(*ast.Ident); ok && slices.Contains([]string{"unix", "syscall", "os"}, pkg.Name) {
				names = append(names, s.Sel.Name)
			}
		}
		return true
	})
	return names
}

// importedBy returns the files of some packages, and of all our packages that those import.
func importedBy(t *testing.T, packages []string) (files []source) {
	packages = slices.Clone(packages)
	for i := 0; i < len(packages); i++ {
		for _, s := range sources(t) {
			if s.pkg != packages[i] || s.test {
				continue
			}
			files = append(files, s)
			for _, imported := range s.imports {
				if pkg, ours := strings.CutPrefix(imported, module+"/"); ours && !slices.Contains(packages, pkg) {
					packages = append(packages, pkg)
				}
			}
		}
	}
	return files
}

// TestTheUnitsAllowTheSystemCallsOfTheirPrograms finds a call that would fail only in the package.
func TestTheUnitsAllowTheSystemCallsOfTheirPrograms(t *testing.T) {
	sets, checked := readSyscallSets(t), 0
	walk(t, func(name string) {
		unit, ok := strings.CutPrefix(name, "packaging/debian/units/")
		if !ok || !strings.Contains(string(read(t, name)), "SystemCallFilter=") {
			return
		}
		if confined[unit] == nil {
			t.Errorf("%s has a filter, and is not in the table", unit)
		}
		filter := sets.filterOf(string(read(t, name)))
		for _, s := range importedBy(t, confined[unit]) {
			for _, call := range syscallsIn(s.file) {
				allowed, known := filter[plainName(call)]
				if known {
					checked++
				}
				if spared := notReached[s.name]; known && !allowed && (spared == nil || !spared(unit)) {
					t.Errorf("%s calls %s, which %s forbids", s.name, call, unit)
				}
			}
		}
	})
	if checked == 0 {
		t.Error("no system call was found")
	}
}
