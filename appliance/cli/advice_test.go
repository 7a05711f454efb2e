package cli

import (
	"bufio"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

var (
	advisedCommand = regexp.MustCompile(`'bellwether ([^']+)'`)
	// namesMachine follows a command for which the operator has to log in somewhere.
	namesMachine = regexp.MustCompile(`^[^;',]*\bon (a voter|node NODE|(a|that|this) node)\b`)
)

// advice is a command that an alarm tells the operator to run.
type advice struct {
	args      string
	onMachine bool // the alarm says on which machine
}

func adviceIn(text string) (all []advice) {
	for _, m := range advisedCommand.FindAllStringSubmatchIndex(text, -1) {
		all = append(all, advice{text[m[2]:m[3]], namesMachine.MatchString(text[m[1]:])})
	}
	return all
}

// checkBySSH fails unless the console runs the command, or the alarm sends its reader to a machine.
func (ad advice) checkBySSH() error {
	a := &app{out: bufio.NewWriter(io.Discard), err: io.Discard, distant: new(api.Client)}
	c, _, err := a.root().Find(strings.Fields(ad.args))
	switch {
	case err != nil:
		return err
	case placesOf(c)&bySSH != 0:
		return example{args: ad.args}.parseBy(a.root())
	case placesOf(c)&onNode != 0 && (ad.onMachine || strings.HasSuffix(ad.args, " --help")):
		return example{args: ad.args}.parse()
	}
	return errors.New("the console refuses it, and the alarm names no machine")
}

func (ad advice) checkOnPN() error {
	a := &app{out: bufio.NewWriter(io.Discard), err: io.Discard, atPN: true}
	c, _, err := a.root().Find(strings.Fields(ad.args))
	if err == nil && placesOf(c)&onPN == 0 {
		err = errors.New("it does not run on a PN")
	}
	return errors.Join(err, a.checkClusterCommand(c), example{args: ad.args}.parse())
}

// declarations returns those of the files that match some patterns, without tests.
func declarations(t *testing.T, patterns ...string) (all []ast.Decl) {
	for _, pattern := range patterns {
		files, err := filepath.Glob("../../" + pattern)
		if len(files) == 0 {
			t.Fatalf("there is no %s: %v", pattern, err)
		}
		for _, name := range files {
			if !strings.HasSuffix(name, "_test.go") {
				f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
				noError(t, err)
				all = append(all, f.Decls...)
			}
		}
	}
	return all
}

// textOf returns a string expression with NODE for each part that is known only at run time.
func textOf(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return textOf(sum.X) + textOf(sum.Y)
	}
	if literal, ok := e.(*ast.BasicLit); ok {
		text, _ := strconv.Unquote(literal.Value) // a number has no text
		return strings.ReplaceAll(text, "%s", "NODE")
	}
	return "NODE"
}

// textsIn returns the strings of some source.
func textsIn(source ast.Node) (all []string) {
	ast.Inspect(source, func(n ast.Node) bool {
		switch e := n.(type) {
		case *ast.BasicLit:
			all = append(all, textOf(e))
		case *ast.BinaryExpr:
			if e.Op == token.ADD && strings.Contains(textOf(e), "bellwether ") {
				all = append(all, textOf(e))
				return false
			}
		}
		return true
	})
	return all
}

// definitions returns the registered alarms by the names of their variables.
func definitions(t *testing.T, pattern string) map[string]alarm.Definition {
	all := map[string]alarm.Definition{}
	for _, d := range declarations(t, "controller/monitor/alarm/"+pattern) {
		for n := range ast.Preorder(d) {
			if v, ok := n.(*ast.ValueSpec); ok && len(v.Values) == 1 {
				if def, found := alarm.Find(append(textsIn(v.Values[0]), "")[0]); found {
					all[v.Names[0].Name] = def
				}
			}
		}
	}
	return all
}

// textsOfCluster returns the advice of every alarm but those of rings, also where the code that
// raises one gives its own.
func textsOfCluster(t *testing.T) (all []string) {
	ofRing := slices.Collect(maps.Values(definitions(t, "ring.go")))
	for _, d := range alarm.All() {
		if !slices.Contains(ofRing, d) {
			all = append(all, d.Do)
		}
	}
	var ofPN []string
	for _, d := range declarations(t, "controller/monitor/pn.go") {
		ofPN = append(ofPN, textsIn(d)...)
	}
	for _, d := range declarations(t, "controller/monitor/*.go", "controller/monitor/cause/*.go") {
		all = append(all, slices.DeleteFunc(textsIn(d), func(text string) bool { return slices.Contains(ofPN, text) })...)
	}
	for _, d := range declarations(t, "controller/consensus/*.go") {
		for n := range ast.Preorder(d) {
			if field, ok := n.(*ast.KeyValueExpr); ok && fmt.Sprint(field.Key) == "WhatToDo" {
				all = append(all, textsIn(field.Value)...)
			}
		}
	}
	return all
}

// textsOfPN returns the advice of every alarm that the code of a PN names, and that code's own.
func textsOfPN(t *testing.T) (all []string) {
	registered := definitions(t, "*.go")
	if len(registered) != len(alarm.All()) {
		t.Fatalf("the source defines %d alarms, the registry has %d", len(registered), len(alarm.All()))
	}
	delete(registered, "BackupHookFailed") // package pnadmin replaces its advice
	raises := func(n ast.Node) {
		if s, ok := n.(*ast.SelectorExpr); ok && fmt.Sprint(s.X) == "alarm" {
			all = append(all, registered[s.Sel.Name].Do)
		}
	}
	for _, d := range declarations(t, "appliance/ops/backup/*.go") {
		for n := range ast.Preorder(d) {
			raises(n)
		}
	}
	shared := map[string]ast.Decl{} // the functions of package monitor that no PN has called yet
	for _, d := range declarations(t, "controller/monitor/*.go") {
		if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
			shared[f.Name.Name] = f
		}
	}
	code := declarations(t, "controller/monitor/pn.go", "appliance/ops/p2p/pnadmin/*.go")
	for i := 0; i < len(code); i++ {
		all = append(all, textsIn(code[i])...)
		for n := range ast.Preorder(code[i]) {
			raises(n)
			if name, ok := n.(*ast.Ident); ok && shared[name.Name] != nil {
				code = append(code, shared[name.Name])
				delete(shared, name.Name)
			}
		}
	}
	return all
}

func TestTheCommandsThatAlarmsAdviseRunWhereTheAlarmsShow(t *testing.T) {
	for _, tt := range []struct {
		where string
		texts []string
		check func(advice) error
		finds []string // some of what is advised, from each kind of source
	}{
		{"the SSH console", textsOfCluster(t), advice.checkBySSH, []string{"call hangup --user USER", "node giveback NODE", "cluster recover"}},
		{"a PN", textsOfPN(t), advice.checkOnPN, []string{"call hangup --user USER", "pn remove NODE", "pn ca install"}},
	} {
		var found []string
		for _, text := range slices.Compact(slices.Sorted(slices.Values(tt.texts))) {
			for _, ad := range adviceIn(text) {
				found = append(found, ad.args)
				if err := tt.check(ad); err != nil {
					t.Errorf("%s: bellwether %s: %v\nThe advice is: %s", tt.where, ad.args, err, text)
				}
			}
		}
		for _, args := range tt.finds {
			if !slices.Contains(found, args) {
				t.Errorf("%s: no alarm was found that advises %q", tt.where, args)
			}
		}
	}
}

func TestAdviceThatCannotBeFollowedIsFound(t *testing.T) {
	for _, tt := range []struct {
		text      string
		bySSH, pn bool // it passes there
	}{
		{"run 'bellwether trunk list'", true, true},
		{"run 'bellwether trunk list --frobnicate'", false, false},
		{"run 'bellwether trunk frobnicate'", false, false},
		{"run 'bellwether worker list'", true, false},
		{"run 'bellwether check'; then look on node NODE", false, true},
		{"run 'bellwether check' on node NODE", true, true},
		{"run 'bellwether pn list' on node NODE", false, true},
	} {
		ad := adviceIn(tt.text)[0]
		if bySSH, pn := ad.checkBySSH(), ad.checkOnPN(); (bySSH == nil) != tt.bySSH || (pn == nil) != tt.pn {
			t.Errorf("%s: by SSH %v, on a PN %v", tt.text, bySSH, pn)
		}
	}
}

func TestTheConsoleExplainsACommandThatItRefuses(t *testing.T) {
	code, out, errs := runBySSH(t, new(api.Client), "cluster recover --help")
	if code != OK || !strings.Contains(out, "Usage:\n  bellwether cluster recover") {
		t.Errorf("code %d, %q, %q", code, out, errs)
	}
}
