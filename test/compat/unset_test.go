package compat

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"testing"
)

// TestEachFieldIsSet finds the fields of the API that still exist, but that no code fills any longer.
func TestEachFieldIsSet(t *testing.T) {
	t.Parallel()
	code := loadSource(t, "../..")
	set := code.setFields()
	at := slices.IndexFunc(code.packages, func(p *types.Package) bool { return p.Path() == module+"/api" })
	scope := code.packages[at].Scope()
	for _, name := range scope.Names() {
		for _, field := range jsonFields(scope.Lookup(name)) {
			if !set[field] {
				t.Errorf("nothing sets api.%s.%s, which programs may read", name, field.Name())
			}
		}
	}
}

// jsonFields returns the fields of a type that have a name in JSON.
func jsonFields(o types.Object) (fields []*types.Var) {
	s, isStruct := o.Type().Underlying().(*types.Struct)
	if name, isType := o.(*types.TypeName); !isType || name.IsAlias() || !isStruct {
		return nil
	}
	for i := range s.NumFields() {
		if tag := reflect.StructTag(s.Tag(i)).Get("json"); tag != "" && tag != "-" {
			fields = append(fields, s.Field(i))
		}
	}
	return fields
}

// setFields returns the fields that the code may write.
func (s *source) setFields() map[types.Object]bool {
	set := map[types.Object]bool{}
	write := func(target ast.Expr) {
		for field := range find[*ast.SelectorExpr](target) {
			set[s.info.Uses[field.Sel]] = true
		}
	}
	fill := func(whole ast.Expr) {
		if all, isStruct := s.info.TypeOf(whole).Underlying().(*types.Struct); isStruct {
			for field := range all.Fields() {
				set[field] = true
			}
		}
	}
	isKeyed := func(e ast.Expr) bool {
		_, keyed := e.(*ast.KeyValueExpr)
		return keyed
	}

	for _, file := range s.files {
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.KeyValueExpr:
				if key, isName := n.Key.(*ast.Ident); isName {
					set[s.info.Uses[key]] = true
				}
			case *ast.CompositeLit:
				if len(n.Elts) > 0 && !isKeyed(n.Elts[0]) {
					fill(n)
				}
			case *ast.CallExpr:
				if s.info.Types[n.Fun].IsType() { // a conversion
					fill(n)
				}
			case *ast.AssignStmt:
				for _, target := range n.Lhs {
					write(target)
				}
			case *ast.IncDecStmt:
				write(n.X)
			case *ast.UnaryExpr:
				if _, isLiteral := n.X.(*ast.CompositeLit); n.Op == token.AND && !isLiteral {
					write(n.X)
				}
			}
		}
	}
	return set
}
