//go:build integration || soak

package release

import (
	"encoding/json"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"bellwether/appliance/ops/setup"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/monitor/alarm"
	"bellwether/tui/wizard"
)

// outputs caches the results of commands, since a release repeats most checks of the one before.
type outputs map[string]func() ([]byte, error)

// once is output, unless a command has already run under the key.
func (o outputs) once(key string, cmd *exec.Cmd) ([]byte, error) {
	if o[key] == nil {
		o[key] = sync.OnceValues(func() ([]byte, error) { return output(cmd) })
	}
	return o[key]()
}

// TestKeepsCommandsAndFlags passes each flag to the parser, since a flag that
// the help hides is still kept. --help keeps the command from running.
func TestKeepsCommandsAndFlags(t *testing.T) {
	runs := outputs{}
	eachRelease(t, func(t *testing.T, r *release) {
		binary := e2e.Binary(t)
		help := func(command string, flags ...string) ([]byte, error) {
			cmd := exec.CommandContext(hangContext(t), binary, slices.Concat(strings.Fields(command), []string{"--help"}, flags)...)
			return runs.once(cmd.String(), cmd)
		}
		// The help of an unknown subcommand is that of its parent, so the usage must name the command.
		wantUsage := func(typed, command string, flags ...string) {
			usage := regexp.MustCompile(`Usage:\n  ` + strings.TrimSpace("bellwether "+command) + `[ \n]`)
			if out, err := help(typed, flags...); err != nil {
				t.Error(err)
			} else if !usage.Match(out) {
				t.Errorf("%q is not the command %q:\n%s", typed, command, out)
			}
		}
		wantValue := func(command, flag string) {
			if _, err := help(command, flag); err == nil || !strings.Contains(err.Error(), "flag needs an argument") {
				t.Errorf("%q has no flag %s that takes a value: %v", command, flag, err)
			}
		}
		var global []string
		for _, flag := range r.surface.GlobalFlags {
			global = append(global, strings.Fields(flag)...)
			if name, valued := strings.CutSuffix(flag, " VALUE"); valued {
				wantValue("", name)
			}
		}
		for _, command := range slices.Sorted(maps.Keys(r.surface.Commands)) {
			var switches []string
			for _, flag := range r.surface.Commands[command].Flags {
				if name, valued := strings.CutSuffix(flag, " VALUE"); valued {
					wantValue(command, name)
				} else {
					wantUsage(command, command, flag) // last, so that it fails if it needs a value
					switches = append(switches, flag)
				}
			}
			wantUsage(command, command, slices.Concat(global, switches)...)
			parent := command[:strings.LastIndex(command, " ")+1]
			for _, alias := range r.surface.Commands[command].Aliases {
				wantUsage(parent+alias, command)
			}
		}
	})
}

func TestKeepsConfigurationKeys(t *testing.T) {
	runs := outputs{}
	eachRelease(t, func(t *testing.T, r *release) {
		config, file := r.surface.Config, filepath.Join(t.TempDir(), "bellwether.yaml")
		// configCheck writes the smallest configuration with more keys, as JSON, which is YAML.
		configCheck := func(more ...map[string]any) ([]byte, error) {
			flat := maps.Clone(config.Smallest)
			for _, keys := range more {
				maps.Copy(flat, keys)
			}
			nested := map[string]any{}
			for key, value := range flat {
				section, name, inSection := strings.Cut(key, ".")
				if !inSection {
					nested[key] = value
				} else if keys, ok := nested[section].(map[string]any); ok {
					keys[name] = value
				} else {
					nested[section] = map[string]any{name: value}
				}
			}
			text, err := json.Marshal(nested)
			check(t, err)
			check(t, os.WriteFile(file, text, 0o600))
			return runs.once(string(text), exec.CommandContext(hangContext(t), e2e.Binary(t), "config", "check", "--json", "-c", file))
		}
		out, err := configCheck()
		check(t, err)
		if _, ok := config.Defaults["voicemail.storage_mb"]; ok {
			config.Defaults["voicemail.storage_mb"] = 8192.0 // raised, since audio is no longer in memory
		}
		if err := hasValues(out, config.Defaults, false); err != nil {
			t.Errorf("defaults: %v", err)
		}
		for _, key := range slices.Sorted(maps.Keys(config.Keys)) {
			if _, err := configCheck(config.Needs[key], map[string]any{key: config.Keys[key]}); err != nil {
				t.Errorf("%s: %v", key, err)
			}
		}
		if _, err := configCheck(map[string]any{"sip.no_such_key": 1}); err == nil {
			t.Error("config check accepts an unknown key, so it proves nothing about the known ones")
		}
	})
}

// TestKeepsRareNames covers names that only a fault or a machine's first boot
// shows. It finds them in the program's tables, without provoking them.
func TestKeepsRareNames(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		for class, names := range r.surface.Names {
			got := map[string]bool{}
			switch class {
			case "alarm code":
				for _, definition := range alarm.All() {
					got[string(definition.Code)] = true
				}
			case "answer of setup":
				addSetupKeys(got, wizard.Answers{"cluster": "new", "certificate": "import"})
				addSetupKeys(got, wizard.Answers{"cluster": "join"})
			case "metric":
				program := readFile(t, e2e.Binary(t))
				for _, name := range names {
					got[name] = strings.Contains(program, name)
				}
			case "error code":
				continue // TestKeepsTheSurfaceOfACluster provokes them
			}
			if err := hasAll(got, names); err != nil {
				t.Errorf("%s: %v", class, err)
			}
		}
	})
}

// addSetupKeys adds the keys of the questions that setup asks beside those answered.
func addSetupKeys(keys map[string]bool, answers wizard.Answers) {
	machine := &setup.Machine{Addresses: []netip.Prefix{netip.PrefixFrom(localhost, 8)}}
	answers["review"] = "yes"
	for {
		question, more := machine.Next(answers)
		if !more {
			return
		}
		keys[question.Key], answers[question.Key] = true, "x"
	}
}
