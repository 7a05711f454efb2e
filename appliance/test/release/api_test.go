//go:build integration || soak

package release

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var writeAPI = flag.String("write-api", "", "write testdata/`COMMIT`.api.txt from this tree, if there is none")

func TestKeepsTheExportedNamesOfTheAPI(t *testing.T) {
	got := exportedNames(t, "../../../controller/api")
	eachRelease(t, func(t *testing.T, r *release) {
		file := r.dir + ".api.txt"
		if _, err := os.Stat(file); r.name == *writeAPI && err != nil {
			check(t, os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(got)), "\n")+"\n"), 0o644))
		}
		check(t, hasAll(got, strings.Split(strings.TrimSpace(readFile(t, file)), "\n")))
	})
}

// exportedNames returns entries like "func New", "method Client.Status", "field Status.Leader"
// and, for the field's JSON name, "json Status.Leader leader".
func exportedNames(t *testing.T, dir string) map[string]bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	check(t, err)
	names := map[string]bool{}
	add := func(kind string, path ...string) {
		if !slices.ContainsFunc(path, func(name string) bool { return !token.IsExported(name) }) {
			names[kind+" "+strings.Join(path, ".")] = true
		}
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		check(t, err)
		for _, decl := range file.Decls {
			switch decl := decl.(type) {
			case *ast.FuncDecl:
				if decl.Recv == nil {
					add("func", decl.Name.Name)
				} else {
					add("method", typeName(decl.Recv.List[0].Type), decl.Name.Name)
				}
			case *ast.GenDecl:
				for _, spec := range decl.Specs {
					switch spec := spec.(type) {
					case *ast.ValueSpec:
						for _, name := range spec.Names {
							add(decl.Tok.String(), name.Name)
						}
					case *ast.TypeSpec:
						add("type", spec.Name.Name)
						for _, member := range members(spec.Type) {
							add("field", spec.Name.Name, member)
						}
						for field, key := range jsonNames(spec.Type) {
							add("json", spec.Name.Name, field+" "+key)
						}
					}
				}
			}
		}
	}
	return names
}

// members returns the fields of a struct type, or the methods of an interface type.
func members(expr ast.Expr) (names []string) {
	var fields []*ast.Field
	switch expr := expr.(type) {
	case *ast.StructType:
		fields = expr.Fields.List
	case *ast.InterfaceType:
		fields = expr.Methods.List
	}
	for _, field := range fields {
		if len(field.Names) == 0 {
			names = append(names, typeName(field.Type))
		}
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// jsonNames returns the names that the tags of a struct type give its fields in JSON.
func jsonNames(expr ast.Expr) map[string]string {
	keys := map[string]string{}
	if s, ok := expr.(*ast.StructType); ok {
		for _, field := range s.Fields.List {
			if field.Tag == nil || len(field.Names) == 0 {
				continue
			}
			tag := reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json")
			keys[field.Names[0].Name], _, _ = strings.Cut(tag, ",")
		}
	}
	return keys
}

// typeName returns T of *p.T[E].
func typeName(expr ast.Expr) string {
	name, _, _ := strings.Cut(types.ExprString(expr), "[")
	return name[strings.LastIndexAny(name, "*.")+1:]
}
