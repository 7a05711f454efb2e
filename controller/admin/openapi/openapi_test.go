package openapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"bellwether/controller/admin"
	"bellwether/controller/api"
)

const file = "../../../docs/reference/openapi.yaml"

var update = flag.Bool("update", false, "write docs/reference/openapi.yaml")

func routes() (all []route) {
	for _, s := range admin.Sections() {
		for _, r := range s.Routes {
			all = append(all, route{r})
		}
	}
	return all
}

type route struct{ admin.Route }

func (r route) exampleQuery() url.Values {
	q := url.Values{}
	for _, p := range r.Params {
		if p.Example != nil {
			q.Set(p.Name, fmt.Sprint(p.Example))
		}
	}
	return q
}

// call sends the route's example body to the handler.
func (r route) call(t *testing.T, src admin.Source, role api.Role, query url.Values) *httptest.ResponseRecorder {
	req := httptest.NewRequestWithContext(admin.WithCaller(t.Context(), "alice", role), r.Method, r.Path+"?"+query.Encode(), strings.NewReader(cmp.Or(r.Example, "{}")))
	w := httptest.NewRecorder()
	admin.Handler(src).ServeHTTP(w, req)
	return w
}

// load validates the description, and then closes its objects to unknown fields,
// so that a route with the wrong type does not pass.
func load(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile(file)
	if err == nil {
		err = doc.Validate(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range doc.Components.Schemas {
		s.Value.WithoutAdditionalProperties()
	}
	return doc
}

// conforms checks a response against the description of its route.
func conforms(doc *openapi3.T, r route, w *httptest.ResponseRecorder) error {
	responses := doc.Paths.Value(r.Path).GetOperation(r.Method).Responses
	content := cmp.Or(responses.Status(w.Code), responses.Default()).Value.Content[w.Header().Get("Content-Type")]
	if content == nil || w.Body.Len() == 0 {
		return fmt.Errorf("%d bytes of %q are not described", w.Body.Len(), w.Header().Get("Content-Type"))
	}
	for line := range bytes.Lines(w.Body.Bytes()) {
		var v any
		if err := json.Unmarshal(line, &v); err != nil {
			return err
		}
		if m, ok := v.(object); ok && len(m) > 0 && r.Response == any(struct{}{}) && w.Code == 200 {
			return fmt.Errorf("%s is not empty", line)
		}
		if err := content.Schema.Value.VisitJSON(v, openapi3.EnableFormatValidation()); err != nil {
			return err
		}
	}
	return nil
}

func TestTheDescriptionIsUpToDate(t *testing.T) {
	want := generate(t)
	if *update {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("docs/reference/openapi.yaml is out of date (%v); run: go test ./controller/admin/openapi -update", err)
	}
}

func TestEveryRouteIsDescribedAndNoOther(t *testing.T) {
	served := roles()
	for path, item := range load(t).Paths.Map() {
		for method := range item.Operations() {
			if served[method+" "+path] == "" {
				t.Errorf("%s %s is described but not served", method, path)
			}
			delete(served, method+" "+path)
		}
	}
	for pattern := range served {
		t.Errorf("%s is not described", pattern)
	}
}

func TestResponsesMatchTheDescription(t *testing.T) {
	doc := load(t)
	for _, r := range routes() {
		t.Run(r.ID, func(t *testing.T) {
			role := api.Role(doc.Paths.Value(r.Path).GetOperation(r.Method).Extensions["x-role"].(string))
			check := func(what string, w *httptest.ResponseRecorder, status int) {
				t.Helper()
				if err := conforms(doc, r, w); err != nil || w.Code != status {
					t.Errorf("%s: status %d, want %d: %v\n%s", what, w.Code, status, err, w.Body)
				}
			}
			check("with every field", r.call(t, newSource(t, true), role, r.exampleQuery()), 200)
			check("with zero values", r.call(t, newSource(t, false), role, r.exampleQuery()), 200)
			lesser := append([]api.Role{""}, api.Roles...)[slices.Index(api.Roles, role)]
			check("with a lesser role", r.call(t, newSource(t, false), lesser, r.exampleQuery()), 403)
			for _, p := range r.Params {
				q := r.exampleQuery()
				if q.Del(p.Name); p.Required {
					check("without "+p.Name, r.call(t, newSource(t, false), role, q), 400)
				}
				if q.Set(p.Name, "nonsense"); len(p.Schema) > 1 { // more than a string
					check("with a bad "+p.Name, r.call(t, newSource(t, false), role, q), 400)
				}
			}
		})
	}
}

func TestErrorsHaveTheirDescribedStatus(t *testing.T) {
	doc, status, src := load(t), routes()[0], newSource(t, false)
	described := []string{string(api.Unreachable)} // which only a client gives
	for _, e := range errorCodes {
		src.Err = api.Errorf(e.code, "why")
		w := status.call(t, src, api.Viewer, nil)
		if err := conforms(doc, status, w); err != nil || w.Code != e.status {
			t.Errorf("%s has the status %d, want %d: %v", e.code, w.Code, e.status, err)
		}
		described = append(described, string(e.code))
	}
	slices.Sort(described)
	if codes := literals(t, `\bCode = "(\w+)"`); !slices.Equal(codes, described) {
		t.Errorf("package api has the codes %v, the description %v", codes, described)
	}
}

func TestTheHandlerReadsTheDescribedParametersAndNoOthers(t *testing.T) {
	described := map[string]bool{}
	for _, r := range routes() {
		for _, p := range r.Params {
			described[p.Name] = true
		}
	}
	read := literals(t, `(?:(?:\bv|Query\(\))\.(?:Get|Has)\(|\bnamed\(|\b(?:timed|boolean)\(r, )"(\w+)"`)
	if want := slices.Sorted(maps.Keys(described)); !slices.Equal(read, want) {
		t.Errorf("the handler reads\n%v\nthe description has\n%v", read, want)
	}
}

// literals returns what a pattern captures in the source of packages admin and api.
func literals(t *testing.T, pattern string) (found []string) {
	t.Helper()
	handler, _ := filepath.Glob("../*.go")
	handler = slices.DeleteFunc(handler, func(file string) bool { return file == "../health.go" }) // of the metrics port
	types, _ := filepath.Glob("../../api/*.go")
	re := regexp.MustCompile(pattern)
	for _, name := range slices.DeleteFunc(append(handler, types...), func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range re.FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
