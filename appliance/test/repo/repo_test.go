package repo

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "bellwether"

// folders are the top-level folders with source.
var folders = []string{"appliance", "controller", "cscf", "ha", "media", "packaging", "tui"}

// beside are the other top-level names; those that begin with a dot are free.
var beside = []string{"CONTRIBUTING.md", "LICENSE", "Makefile", "README.md", "bin", "dist", "docs", "go.mod", "go.sum"}

// sip is what most packages of cscf build on.
func sip(more ...string) []string {
	return append(more, "cscf/sipmsg/...", "cscf/ipsec", "cscf/encoding/...", "cscf/transaction", "controller/state")
}

// role is what a serving role may build on.
func role(more ...string) []string {
	return append(sip(more...), "cscf/role", "cscf/alg", "cscf/rx", "cscf/ibcf/...", "cscf/hss/...", "cscf/report/...", "cscf/routing/...",
		"cscf/service/...", "cscf/ua/...", "cscf/eventrouter/deadline", "media/relay/session", "ha")
}

// imports says which of our packages a package may import. "x/..." stands for
// x and everything below it; of several rules the longest counts. A package
// that no rule names may import nothing of ours.
var imports = map[string][]string{
	"appliance/sys/...":   wing("appliance/sys/..."),
	"appliance/config":    wing(),
	"appliance/kinds":     wing("appliance/ops/p2p", "appliance/sys/smallfile", "appliance/trust/sipcert", "appliance/config"),
	"appliance/trust/...": wing("appliance/trust/...", "appliance/config", "appliance/sys/..."),
	"appliance/ops/...":   wing("appliance/ops/...", "appliance/trust/...", "appliance/config", "appliance/sys/..."),
	"appliance/lab/...":   wing("appliance/lab/...", "appliance/ops/p2p", "appliance/ops/webproxy", "appliance/kinds", "appliance/trust/...", "appliance/config", "appliance/sys/..."),
	"appliance/lab/demo":  wing("appliance/lab/...", "appliance/ops/configfile", "appliance/config", "packaging/examples"),
	"appliance/cli/...":   wing("appliance/lab/...", "appliance/ops/...", "appliance/trust/...", "appliance/config", "appliance/sys/..."),
	"appliance/console":   wing("appliance/cli", "appliance/trust/..."),
	"appliance/node/...":  wing("appliance/node/...", "appliance/console", "appliance/kinds", "appliance/ops/...", "appliance/trust/...", "appliance/config", "appliance/sys/..."),
	"appliance/cmd/...":   wing("appliance/..."),
	"appliance/test/...":  wing("appliance/...", "packaging/eventually", "packaging/examples", "packaging/soak"),

	// The model of an office knows nothing of the product, and its phone only the parser and the codecs.
	"appliance/test/sim/chain":     {},
	"appliance/test/sim/webpage":   {"appliance/test/sim/chain", "controller/machine", "media/codec/g711", "media/webcall/protocol"},
	"appliance/test/sim/deskphone": {"appliance/test/sim/chain", "controller/machine", "cscf/sipmsg", "media/codec"},

	// The worker process knows kinds only through cscf/role.
	"appliance/node/workerproc": {
		"appliance/config", "appliance/sys/...", "controller/...", "ha/...", "cscf/ipsec", "cscf/role", "media/codec/amr",
		"cscf/eventrouter/admission/...", "cscf/report/cdr/...", "cscf/eventrouter", "cscf/report/failure", "cscf/routing/home", "cscf/sipmsg", "cscf/eventrouter/timers", "cscf/routing/token", "cscf/report/trace", "cscf/transaction",
	},

	"controller/backend/...": running("controller/backend/...", "controller/state/locked", "controller/monitor", "controller/monitor/incident", "controller/coordinator", "controller/hub", "controller/admin",
		"controller/provisioning/sheet", "cscf/alg", "cscf/hss/...", "cscf/ibcf/trunkstatus", "cscf/ipsec", "cscf/role", "cscf/rx", "cscf/report/...", "cscf/routing/...", "cscf/service/...", "media/mediaserver", "media/mediaserver/email", "media/relay/session"),
	"controller/backend/configure": {
		"controller/admin", "controller/api", "controller/backend/merge", "controller/backend/profiles", "controller/backend/trunking", "controller/provisioning/...",
		"controller/state", "cscf/hss/digest", "cscf/service/...", "media/mediaserver", "media/mediaserver/attendant",
	},
	"controller/monitor/...": running("controller/monitor/...", "controller/vip", "controller/hub", "cscf/diameter", "cscf/eventrouter/admission/backlog", "cscf/ibcf/trunkstatus", "cscf/role", "cscf/service/adminquery", "cscf/service/dialplan", "media/relay/session"),
	"controller/vip":         running("controller/hub"),
	"controller/coordinator": running("controller/hub"),
	"controller/hub":         {"controller/api", "controller/failover/membership", "controller/front", "controller/link/...", "controller/machine/...", "controller/mesh", "controller/state", "cscf/role", "cscf/sipmsg", "ha/pair"},

	"controller/admin":           {"controller/api"},
	"controller/admin/admintest": {"controller/...", "cscf/ibcf/trunkstatus", "cscf/routing/...", "cscf/service/deadend", "cscf/service/dialplan"},
	"controller/consensus":       {"controller/consensus/unary", "controller/failover/membership", "controller/fitness", "controller/machine/...", "controller/mesh", "controller/state"},
	"controller/failover/...":    {"controller/failover/...", "controller/api", "controller/fitness", "controller/mesh", "controller/monitor/alarm", "controller/state"},
	"controller/front/...":       {"controller/front/...", "controller/link/...", "controller/machine/...", "controller/state", "cscf/eventrouter/...", "cscf/ipsec", "cscf/report/trace", "cscf/routing/home", "cscf/routing/token", "cscf/sipmsg"},
	"controller/fitness":         {},
	"controller/link/...":        {"controller/fitness", "controller/link", "controller/machine/...", "controller/state", "cscf/diameter", "cscf/eventrouter", "cscf/report/...", "cscf/role", "cscf/sipmsg", "ha"},
	"controller/machine":         {"ha/lease"},
	"controller/mesh/...":        {"controller/mesh", "controller/machine/..."},

	"media/webcall/check":                  sip("media/webcall/...", "controller/api", "controller/machine/httppost"),
	"media/mediaserver/filestore":          {"media/mediaserver/kv", "controller/api", "controller/machine/...", "ha"},
	"cscf/service/emergency/emergencytest": {"controller/api", "cscf/sipmsg"},

	"cscf/service/replace":         {"cscf/role", "cscf/sipmsg", "cscf/ua"},
	"cscf/service/adminquery":      {"controller/api", "cscf/role", "cscf/service"},
	"cscf/service/deadend":         sip("controller/api", "controller/machine/cadence", "cscf/hss", "cscf/service/..."),
	"cscf/service/saveduser":       {"controller/api", "controller/state", "cscf/service/dialplan", "cscf/service/reach"},
	"controller/machine/virtual":   {"controller/api", "controller/front/fastpath", "controller/machine/...", "ha"},
	"controller/machine/diskspace": {"controller/machine"},

	"controller/provisioning":            {"controller/provisioning/sheet", "controller/api", "controller/state", "cscf/hss/aka", "cscf/hss/digest", "cscf/service/dialplan", "cscf/sipmsg"},
	"controller/provisioning/configtext": {"controller/api"},
	"controller/state":                   {"controller/state/locked", "cscf/encoding/cbordec", "cscf/encoding/cborenc"},
	"controller/api":                     {"controller/state/locked"},

	"cscf/...":             role(),
	"cscf/alg":             sip("cscf/role", "cscf/service/release", "ha", "media/codec", "media/codec/amr", "media/offer", "media/relay/control", "media/relay/session", "media/stream"),
	"cscf/cx/...":          role("cscf/cx/...", "cscf/diameter", "cscf/icscf", "controller/api"),
	"cscf/diameter/...":    {},
	"cscf/encoding/...":    {"cscf/sipmsg"},
	"cscf/eventrouter/...": {"cscf/eventrouter", "cscf/eventrouter/admission/backlog", "cscf/service/dialplan", "cscf/service/registration", "cscf/sipmsg", "controller/machine/cadence", "controller/state"},
	"cscf/hss/...":         sip("cscf/hss/...", "cscf/routing/home"),
	"cscf/ipsec":           {"cscf/sipmsg"},
	"cscf/pn/...":          role("cscf/pn/audio", "cscf/pn/calls", "cscf/pn/directory", "cscf/pn/flowtoken", "cscf/pn/peers", "cscf/pn/transport", "cscf/eventrouter/timers", "cscf/eventrouter/admission/backlog", "controller/front/handshake", "controller/api", "controller/backend/callreport", "controller/link/rpc", "controller/front/guard", "controller/front/stun", "controller/front/trunktls", "controller/front/websocket", "controller/machine/...", "ha/chord/...", "media/mediaserver/...", "media/relay/...", "media/stream"),
	"cscf/pn/gateway":      role("cscf/pcscf", "cscf/pn"),
	"cscf/role":            sip("controller/machine", "cscf/diameter", "cscf/report/...", "cscf/routing/token", "ha"),
	"cscf/routing/...":     sip("cscf/routing/..."),
	"cscf/rx/...":          sip("cscf/diameter", "cscf/report/trace", "cscf/role", "cscf/service/release", "ha", "media/offer"),
	"cscf/service/...":     sip("cscf/service/...", "cscf/hss", "cscf/report/...", "cscf/role", "cscf/routing/home", "ha"),
	"cscf/sipmsg/...":      {"cscf/sipmsg", "cscf/sipmsg/private"},
	"cscf/transaction":     {"cscf/encoding/cborenc", "cscf/sipmsg", "cscf/sipmsg/private", "cscf/sipmsg/sdp"},

	"packaging/testrun": {"packaging/tier", "controller/machine/quota"},

	"ha":               {"ha/lease", "ha/pair"},
	"ha/chord/overlay": {"ha", "ha/chord"},
	"ha/chord/sim":     {"ha/chord"},
	"media/...":        sip("media/...", "cscf/hss/digest", "cscf/report/...", "cscf/role", "cscf/routing/locate", "cscf/routing/token", "cscf/service/...", "cscf/ua/...", "controller/api", "controller/machine", "ha"),
	"tui/...":          {"tui/...", "controller/api", "controller/backend/trunking/routefile", "controller/provisioning/...", "cscf/service/hours"},
}

// wing is the rule of a folder of appliance: everything outside appliance, and these.
func wing(within ...string) []string {
	return append(within, "controller/...", "cscf/...", "ha/...", "media/...", "tui/...")
}

// running is the rule of a part of the running controller: what all parts build on, and these.
func running(more ...string) []string {
	return append(more, "controller/monitor/alarm", "controller/api", "controller/consensus", "controller/failover/...", "controller/fitness", "controller/front/...",
		"controller/link/...", "controller/machine/...", "controller/mesh", "controller/state", "cscf/sipmsg", "ha/lease")
}

// source is one Go file.
type source struct {
	name    string // slash-separated, from the top of the tree
	pkg     string // folder
	test    bool
	file    *ast.File
	imports []string
}

func TestTheTopFolderHoldsWhatItShould(t *testing.T) {
	entries, err := os.ReadDir(root(t))
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, e := range entries {
		switch {
		case strings.HasPrefix(e.Name(), "."), slices.Contains(beside, e.Name()):
		case e.IsDir():
			found = append(found, e.Name())
		default:
			t.Errorf("%s does not belong at the top", e.Name())
		}
	}
	if !slices.Equal(found, folders) {
		t.Errorf("the top-level folders are %v, want %v", found, folders)
	}
}

func TestImportsFollowTheTable(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue // a test may stand on whatever it needs, but see below
		}
		for _, imp := range s.imports {
			if ours, ok := strings.CutPrefix(imp, module+"/"); ok && !allowed(s.pkg, ours) {
				t.Errorf("%s imports %s; package %s may import only %v", s.name, ours, s.pkg, rule(s.pkg))
			}
		}
	}
}

func TestNothingOutsideImportsTheAppliance(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range s.imports {
			if strings.HasPrefix(imp, module+"/appliance") && !strings.HasPrefix(s.pkg, "appliance") {
				t.Errorf("%s imports %s", s.name, imp)
			}
		}
	}
}

func TestTheProgramUsesNoTemplates(t *testing.T) {
	imported, called := regexp.MustCompile(`"(text|html)/template"`), regexp.MustCompile(`\.(Set\w+Template|MethodByName)\(`)
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		text := read(t, s.name)
		if use := slices.Concat(imported.Find(text), called.Find(text)); use != nil {
			t.Errorf("%s uses %s, for which the linker keeps megabytes of unused methods", s.name, use)
		}
	}
}

// Tests spell the headers out, and so pin their bytes.
func TestOnePackageNamesThePrivateHeaders(t *testing.T) {
	header := regexp.MustCompile(`(?i)^.bellwether-(trunk|media|hold|source|diverted|transit|route|leg)\b`)
	for _, s := range sources(t) {
		if s.test || s.pkg == "cscf/sipmsg/private" || strings.HasSuffix(s.pkg, "test") || strings.HasPrefix(s.pkg, "appliance/test/") {
			continue
		}
		sip := strings.HasPrefix(s.pkg, "cscf/")
		ast.Inspect(s.file, func(n ast.Node) bool {
			if text, ok := n.(*ast.BasicLit); ok && (header.MatchString(text.Value) || sip && strings.HasPrefix(text.Value[1:], "Bellwether-")) {
				t.Errorf("%s names the header %s; read and write it in cscf/sipmsg/private", s.name, text.Value)
			}
			return true
		})
	}
}

func TestTheTableIsRead(t *testing.T) {
	for _, tt := range []struct {
		pkg, imports string
		want         bool
	}{
		{"cscf/sipmsg", "cscf/routing/token", false},
		{"cscf/transaction", "cscf/sipmsg", true},
		{"cscf/transaction", "ha", false},
		{"controller/state", "cscf/sipmsg", false},
		{"controller/front", "controller/state", true},
		{"controller/front", "appliance/config", false},
		{"controller/admin", "controller/api", true},
		{"controller/admin", "controller/state", false},
		{"controller/admin/admintest", "controller/api", true},
		{"ha", "controller/state", false},
		{"ha/chord", "ha", false},
		{"ha", "ha/pair", true},
		{"media/rtp", "media/codec/g711", true},
		{"tui/screens", "controller/admin", false},
		{"other", "ha", false},
		{"appliance/node", "ha", true},
		{"appliance/node/workerproc", "cscf/pcscf", false},
		{"appliance/node/workerproc", "cscf/icscf", false},
		{"appliance/node/workerproc", "cscf/scscf", false},
		{"appliance/node/workerproc", "cscf/hss", false},
		{"appliance/node/workerproc", "appliance/kinds", false},
		{"media/webcall", "cscf/role", true},
		{"appliance/node/frontproc", "appliance/lab/phone", false},
		{"appliance/sys/hostaddr", "appliance/config", false},
		{"appliance/cli", "appliance/lab/simulate", true},
	} {
		if got := allowed(tt.pkg, tt.imports); got != tt.want {
			t.Errorf("allowed(%s, %s) = %v, want %v", tt.pkg, tt.imports, got, tt.want)
		}
	}
}

func TestEveryPackageSaysWhatItIsFor(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		name := s.file.Name.Name
		if s.test && strings.HasSuffix(name, "_test") {
			continue
		}
		want := "Package " + name + " "
		if name == "main" {
			want = "Command " + path.Base(s.pkg) + " "
		}
		documented[s.pkg] = documented[s.pkg] || s.file.Doc != nil && strings.HasPrefix(s.file.Doc.Text(), want)
	}
	for _, pkg := range slices.Sorted(maps.Keys(documented)) {
		if !documented[pkg] {
			t.Errorf("package %s has no package comment", pkg)
		}
		switch path.Base(pkg) {
		case "util", "utils", "common", "helper", "helpers", "manager", "impl", "misc":
			t.Errorf("package %s: a name of that kind says nothing", pkg)
		}
	}
}

func TestEveryDependencyIsAccountedFor(t *testing.T) {
	required := map[string]bool{}
	requirement := regexp.MustCompile(`(?m)^(?:require)?\s+([a-z0-9.-]+\.[a-z]+/\S*) v`)
	for _, m := range requirement.FindAllStringSubmatch(string(read(t, "go.mod")), -1) {
		required[m[1]] = true
	}
	used := map[string]bool{}
	for _, s := range sources(t) {
		for _, imp := range s.imports {
			for m := imp; m != "."; m = path.Dir(m) {
				if required[m] {
					used[m] = true
					break
				}
			}
		}
	}
	listed := map[string]bool{}
	row := regexp.MustCompile("(?m)^\\| `([^`]+)` \\| [^|]+ \\| [^|]+ \\| [^|]+ \\|$")
	for _, m := range row.FindAllStringSubmatch(string(read(t, "docs/internals/source.md")), -1) {
		listed[m[1]] = true
	}
	for _, m := range slices.Sorted(maps.Keys(used)) {
		if !listed[m] {
			t.Errorf("docs/internals/source.md has no row for %s; say its licence, what for, and how it is kept", m)
		}
	}
	for _, m := range slices.Sorted(maps.Keys(listed)) {
		if !used[m] {
			t.Errorf("docs/internals/source.md has a row for %s, which nothing imports", m)
		}
	}
}

func TestNoFileNamesAPathOfAMachine(t *testing.T) {
	folder := regexp.MustCompile(`/(work|farm|root|home|Users)/\w`) // its literal prefix makes the search quick
	machine := regexp.MustCompile(`(?m)(^|[^A-Za-z0-9_.])` + folder.String())
	walk(t, func(name string) {
		if name == "go.sum" {
			return
		}
		text := read(t, name)
		if bytes.IndexByte(text, 0) >= 0 || !folder.Match(text) {
			return
		}
		if at := machine.FindIndex(text); at != nil {
			t.Errorf("%s:%d names a path of a machine: %q", name, bytes.Count(text[:at[0]], []byte("\n"))+1, text[at[0]:at[1]])
		}
	})
}

// root is the top of the tree.
// TestEachFieldHasAKeyOfItsOwn: of two fields of a CBOR record with the same key
// neither is written, without an error.
func TestEachFieldHasAKeyOfItsOwn(t *testing.T) {
	records := 0
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			record, ok := n.(*ast.StructType)
			if !ok {
				return true
			}
			seen := map[string]bool{}
			for _, f := range record.Fields.List {
				if f.Tag == nil {
					continue
				}
				tag, err := strconv.Unquote(f.Tag.Value)
				if err != nil {
					t.Fatal(err)
				}
				key, _, _ := strings.Cut(reflect.StructTag(tag).Get("cbor"), ",")
				if key == "" || key == "-" {
					continue
				}
				if seen[key] {
					t.Errorf("%s: two fields of a record have the key %s", s.name, key)
				}
				seen[key] = true
				records++
			}
			return true
		})
	}
	if records == 0 {
		t.Error("no record was found")
	}
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func read(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root(t), filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// walk visits the files of the project, not what was built or fetched.
func walk(t *testing.T, visit func(name string)) {
	t.Helper()
	top := root(t)
	err := filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(top, p)
		if err != nil {
			return err
		}
		switch {
		case d.IsDir() && slices.Contains([]string{".git", "bin", "dist"}, name):
			return filepath.SkipDir
		case name == ".git": // the file that stands for it in a working tree of its own
		case d.Type().IsRegular():
			visit(filepath.ToSlash(name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// parsed is the tree, once a test has asked for it. No test of this package is parallel.
var parsed []source

func sources(t *testing.T) []source {
	t.Helper()
	if parsed != nil {
		return parsed
	}
	var all []source
	walk(t, func(name string) {
		if !strings.HasSuffix(name, ".go") || strings.Contains(name, "/testdata/") {
			return
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, read(t, name), parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		s := source{name: name, pkg: path.Dir(name), test: strings.HasSuffix(name, "_test.go"), file: f}
		for _, i := range f.Imports {
			imp, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			s.imports = append(s.imports, imp)
		}
		all = append(all, s)
	})
	parsed = all
	return all
}

// rule is what the table says of a package.
func rule(pkg string) []string {
	if r, ok := imports[pkg]; ok {
		return r
	}
	for dir := pkg; dir != "."; dir = path.Dir(dir) {
		if r, ok := imports[dir+"/..."]; ok {
			return r
		}
	}
	return nil
}

func allowed(pkg, imported string) bool {
	return slices.ContainsFunc(rule(pkg), func(pattern string) bool {
		if dir, deep := strings.CutSuffix(pattern, "/..."); deep {
			return imported == dir || strings.HasPrefix(imported, dir+"/")
		}
		return imported == pattern
	})
}
