package repo

import (
	"go/ast"
	"path"
	"testing"
)

// Code for the release before lies in files named compat.go, so that the next release finds it.
// Code for the data of earlier releases stays, in files named stored.go.
func TestTheSchemaIsComparedOnlyWhereItBelongs(t *testing.T) {
	for _, s := range sources(t) {
		name := path.Base(s.name)
		if s.test || s.pkg == "controller/state" || s.pkg == "controller/consensus" || name == "compat.go" || name == "stored.go" || name == "migrate.go" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				return !selectsSchema(n.Lhs[0]) // a status reports it
			case *ast.CallExpr:
				if selectsSchema(n.Fun) {
					t.Errorf("%s depends on Schema(); move that into a file compat.go or stored.go, or let Command.Since refuse the command", s.name)
				}
			}
			return true
		})
	}
}

func selectsSchema(e ast.Expr) bool {
	selector, ok := e.(*ast.SelectorExpr)
	return ok && selector.Sel.Name == "Schema"
}
