package compat

// This file loads the code of a checkout, and follows its calls.

import (
	"go/ast"
	"go/constant"
	"go/types"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "devctl"

// source is the code of a checkout, without tests and examples.
type source struct {
	packages  []*types.Package
	files     []*ast.File
	functions map[types.Object]*ast.FuncDecl
	info      types.Info
}

func load(t *testing.T, config packages.Config, patterns ...string) []*packages.Package {
	t.Helper()
	config.Context = t.Context()
	all, err := packages.Load(&config, patterns...)
	check(t, err)
	for _, p := range all {
		if len(p.Errors) > 0 {
			t.Fatalf("load %s: %v", p.ID, p.Errors)
		}
	}
	return all
}

// sources has the checkouts that a test has loaded. Loading this repository takes many seconds.
var sources = struct {
	sync.Mutex
	byFolder map[string]*source
}{byFolder: map[string]*source{}}

func loadSource(t *testing.T, checkout string) *source {
	t.Helper()
	sources.Lock()
	defer sources.Unlock()
	if sources.byFolder[checkout] == nil {
		sources.byFolder[checkout] = parseSource(t, checkout)
	}
	return sources.byFolder[checkout]
}

func parseSource(t *testing.T, checkout string) *source {
	t.Helper()
	s := &source{
		functions: map[types.Object]*ast.FuncDecl{},
		info:      types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}},
	}
	for _, p := range load(t, packages.Config{Dir: checkout, Mode: packages.LoadSyntax}, "./...") {
		if strings.HasPrefix(p.PkgPath, module+"/test/") || strings.HasPrefix(p.PkgPath, module+"/examples/") {
			continue
		}
		s.packages = append(s.packages, p.Types)
		s.files = append(s.files, p.Syntax...)
		maps.Copy(s.info.Types, p.TypesInfo.Types)
		maps.Copy(s.info.Uses, p.TypesInfo.Uses)
		for _, file := range p.Syntax {
			for f := range find[*ast.FuncDecl](file) {
				s.functions[p.TypesInfo.Defs[f.Name]] = f
			}
		}
	}
	return s
}

// find returns the nodes of one type in the roots.
func find[N ast.Node](roots ...ast.Node) iter.Seq[N] {
	return func(yield func(N) bool) {
		for _, root := range roots {
			for n := range ast.Preorder(root) {
				if found, ok := n.(N); ok && !yield(found) {
					return
				}
			}
		}
	}
}

// reach returns start, and all functions that it names directly or through others.
func (s *source) reach(start ast.Node) []ast.Node {
	all := []ast.Node{start}
	for i := 0; i < len(all); i++ {
		for name := range find[*ast.Ident](all[i]) {
			if f := s.functions[s.info.Uses[name]]; f != nil && !slices.Contains(all, ast.Node(f)) {
				all = append(all, f)
			}
		}
	}
	return all
}

// text returns the value of a constant string, or "".
func (s *source) text(e ast.Expr) string {
	if v := s.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// typeName returns the name of an expression's type, without its package and without a star.
func (s *source) typeName(e ast.Expr) string {
	if named, ok := elem(s.info.TypeOf(e)).(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}

func elem(t types.Type) types.Type {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		return elem(p.Elem())
	}
	return types.Unalias(t)
}

// payload returns the type of the value that a call passes as `any`, as all JSON encoders and decoders take it, or nil.
func (s *source) payload(call *ast.CallExpr) types.Type {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && s.typeName(method.X) == "Template" {
		return nil
	}
	signature, ok := s.info.TypeOf(call.Fun).(*types.Signature)
	if !ok {
		return nil
	}
	for i, arg := range call.Args[:min(len(call.Args), signature.Params().Len())] {
		if param, ok := signature.Params().At(i).Type().Underlying().(*types.Interface); ok && param.Empty() {
			return s.info.TypeOf(arg)
		}
	}
	return nil
}

// payloads returns the payloads of the calls that also get a value of the named type: write(w, v) or encoder(w).Encode(v).
func (s *source) payloads(in []ast.Node, with string) (all []types.Type) {
	for call := range find[*ast.CallExpr](in...) {
		args := call.Args
		for inner := range find[*ast.CallExpr](call.Fun) {
			args = slices.Concat(args, inner.Args)
		}
		if t := s.payload(call); t != nil && slices.ContainsFunc(args, func(arg ast.Expr) bool { return s.typeName(arg) == with }) {
			all = append(all, t)
		}
	}
	return all
}

// bodies returns T for each call of a function that turns a func(w, r, T) into a handler. A State may
// follow T, and is never a body.
func (s *source) bodies(in []ast.Node) (all []types.Type) {
	for call := range find[*ast.CallExpr](in...) {
		if len(call.Args) == 0 {
			continue
		}
		handle, ok := s.info.TypeOf(call.Args[len(call.Args)-1]).(*types.Signature)
		if !ok || handle.Params().Len() < 3 || handle.Params().At(1).Type().String() != "*net/http.Request" {
			continue
		}
		if body := handle.Params().At(2).Type(); body.String() != "devctl/internal/kinds/kind.State" {
			all = append(all, body)
		}
	}
	return all
}

// fields returns the values of a struct literal by the names of their fields, in lower case.
func (s *source) fields(literal *ast.CompositeLit) map[string]ast.Expr {
	of, ok := elem(s.info.TypeOf(literal)).Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	all := map[string]ast.Expr{}
	for i, value := range literal.Elts {
		if pair, ok := value.(*ast.KeyValueExpr); ok {
			all[strings.ToLower(pair.Key.(*ast.Ident).Name)] = pair.Value
		} else {
			all[strings.ToLower(of.Field(i).Name())] = value
		}
	}
	return all
}
