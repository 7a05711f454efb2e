//go:build integration || soak

package release

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/provisioning/configtext"
)

// manual is manual.json: the names that the manual of the last release shows.
type manual struct {
	Release, Version string
	GlobalFlags      []string            `json:"global_flags"`
	Commands         map[string][]string // their flags; one that takes a value ends in " VALUE"
	Config           struct {
		Smallest, Keys map[string]any
		Needs          map[string]map[string]any
	}
	PNJSON         map[string]any      `json:"pn_json"`
	ConfigFile     map[string][]string `json:"config_file"`
	RingConfigFile map[string][]string `json:"ring_config_file"`
	Settings       []string
	RingSettings   []string `json:"ring_settings"`
	Metrics        struct {
		Node, PN     []string
		InTheProgram []string `json:"in_the_program"`
	}
	HTTP        []string
	AlarmCodes  []string            `json:"alarm_codes"`
	AdminRoutes map[string][]string `json:"admin_routes"`
	Imports     []string

	announced announced
}

func loadManual(t *testing.T) *manual {
	t.Helper()
	files, err := filepath.Glob("testdata/*/manual.json")
	if len(files) != 1 {
		t.Fatalf("got %q, %v; want the manual of the last release alone", files, err)
	}
	m := &manual{}
	decodeFile(t, files[0], m)
	m.announced = announcedSince(readFile(t, "../../../docs/changelog.md"), m.Version)
	return m
}

// announced is what the changelog has in backticks, without a leading "bellwether".
type announced []string

// announcedSince reads the versions that follow a released one.
func announcedSince(changelog, version string) (all announced) {
	later, _, _ := strings.Cut(changelog, "\n## "+version+"\n")
	for _, span := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(later, -1) {
		all = append(all, strings.TrimPrefix(span[1], "bellwether "))
	}
	return all
}

func (a announced) has(name string) bool { return slices.Contains(a, name) }

// hasFlag reports whether a flag is named together with its command.
func (a announced) hasFlag(command, flag string) bool {
	return slices.ContainsFunc(a, func(span string) bool {
		return strings.HasPrefix(span, command) && slices.Contains(strings.Fields(span), flag)
	})
}

// missing returns the names that are neither there nor announced.
func (a announced) missing(got map[string]bool, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return got[name] || a.has(name) })
}

const upgradeStep = "keep it, or give the upgrade step in docs/changelog.md, with the name in backticks"

func (m *manual) wantNames(t *testing.T, kind string, got map[string]bool, names []string) {
	t.Helper()
	for _, name := range m.announced.missing(got, names) {
		t.Errorf("the %s %s is gone; %s", kind, name, upgradeStep)
	}
}

func TestOnlyTheChangelogOfALaterVersionExcusesAName(t *testing.T) {
	a := announcedSince("# Changelog\n\n## 1.1\n\n- `bellwether pn forget`, `user add --pin`, `--force` and frozen\n\n## 1.0\n\n- `drained`\n", "1.0")
	if got := a.missing(map[string]bool{"kept": true}, []string{"kept", "pn forget", "pn", "frozen", "drained"}); !slices.Equal(got, []string{"pn", "frozen", "drained"}) {
		t.Errorf("got %q as missing", got)
	}
	if !a.hasFlag("user add", "--pin") || a.hasFlag("user set", "--pin") || a.hasFlag("user add", "--force") {
		t.Error("a flag counts without its command, or not with it")
	}
}

// TestKeepsCommandsAndFlags passes each flag to the parser, since a flag that
// the help hides is still kept. --help keeps the command from running.
func TestKeepsCommandsAndFlags(t *testing.T) {
	m, binary := loadManual(t), e2e.Binary(t)
	help := func(command string, flags ...string) ([]byte, error) {
		return output(exec.CommandContext(hangContext(t), binary, slices.Concat(strings.Fields(command), []string{"--help"}, flags)...))
	}
	// The help of an unknown subcommand is that of its parent, so the usage must name the command.
	parses := func(command string, flags ...string) bool {
		out, err := help(command, flags...)
		return err == nil && regexp.MustCompile(`Usage:\n  `+strings.TrimSpace("bellwether "+command)+`[ \n]`).Match(out)
	}
	wantFlags := func(command string, flags []string) {
		for _, flag := range flags {
			name, valued := strings.CutSuffix(flag, " VALUE")
			var kept bool
			if valued {
				_, err := help(command, name)
				kept = err != nil && strings.Contains(err.Error(), "flag needs an argument")
			} else {
				kept = parses(command, name) // it is last, so it fails if it needs a value
			}
			if !kept && !m.announced.hasFlag(command, name) {
				t.Errorf("%q has no flag %s; %s", command, flag, upgradeStep)
			}
		}
	}
	wantFlags("", m.GlobalFlags)
	for _, command := range slices.Sorted(maps.Keys(m.Commands)) {
		if parses(command) {
			wantFlags(command, m.Commands[command])
		} else {
			m.wantNames(t, "command", nil, []string{command})
		}
	}
}

func TestKeepsConfigurationKeys(t *testing.T) {
	m, file := loadManual(t), filepath.Join(t.TempDir(), "bellwether.yaml")
	// configCheck writes the smallest configuration with more keys, as JSON, which is YAML.
	configCheck := func(more ...map[string]any) error {
		flat := maps.Clone(m.Config.Smallest)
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
		writeJSON(t, file, nested)
		_, err := output(exec.CommandContext(hangContext(t), e2e.Binary(t), "config", "check", "--json", "-c", file))
		return err
	}
	check(t, configCheck())
	for _, key := range slices.Sorted(maps.Keys(m.Config.Keys)) {
		if err := configCheck(m.Config.Needs[key], map[string]any{key: m.Config.Keys[key]}); err != nil && !m.announced.has(key) {
			t.Errorf("%s: %v; %s", key, err, upgradeStep)
		}
	}
	if configCheck(map[string]any{"sip.no_such_key": 1}) == nil {
		t.Error("config check accepts an unknown key, so it proves nothing about the known ones")
	}
}

func writeJSON(t *testing.T, file string, v any) {
	t.Helper()
	text, err := json.Marshal(v)
	check(t, err)
	check(t, os.WriteFile(file, text, 0o600))
}

// TestKeepsTheKeysOfConfigApply reads them where the file's reader does.
func TestKeepsTheKeysOfConfigApply(t *testing.T) {
	m, keys := loadManual(t), map[string]map[string]bool{}
	for _, section := range configtext.Sections() {
		keys[section.Name] = map[string]bool{}
		for _, f := range configtext.FieldsOf(reflect.TypeFor[api.Config]().Field(section.Index).Type.Elem()) {
			keys[section.Name][f.Name] = true
		}
	}
	for _, sections := range []map[string][]string{m.ConfigFile, m.RingConfigFile} {
		for section, names := range sections {
			m.wantNames(t, "key of "+section, keys[section], names)
		}
	}
}

// TestKeepsAdminRoutes reads openapi.yaml, which a test of its own compares with the program's routes.
func TestKeepsAdminRoutes(t *testing.T) {
	m, routes, path := loadManual(t), map[string]bool{}, ""
	for _, match := range regexp.MustCompile(`(?m)^(?:  (/\S+)|    (get|put|post|patch|delete)):$`).FindAllStringSubmatch(readFile(t, "../../../docs/reference/openapi.yaml"), -1) {
		if match[1] != "" {
			path = match[1]
		} else {
			routes[strings.ToUpper(match[2])+" "+path] = true
		}
	}
	for _, names := range m.AdminRoutes {
		m.wantNames(t, "route", routes, names)
	}
}

// TestKeepsRareNames finds in the program what only an event or a fault shows.
func TestKeepsRareNames(t *testing.T) {
	m, codes, metrics := loadManual(t), map[string]bool{}, map[string]bool{}
	for _, definition := range alarm.All() {
		codes[definition.Code] = true
	}
	m.wantNames(t, "alarm code", codes, m.AlarmCodes)
	program := readFile(t, e2e.Binary(t))
	for _, name := range m.Metrics.InTheProgram {
		metrics[name] = strings.Contains(program, strings.TrimPrefix(name, "bellwether_")) // which some get at run time
	}
	m.wantNames(t, "metric", metrics, m.Metrics.InTheProgram)
}
