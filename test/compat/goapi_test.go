package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// declarations returns the chosen names of the public packages as one Go file, with the types that they lead to. A type
// brings its fields and its constants, but only its chosen methods.
// For example, stacks.Spec becomes Stacks_Spec, and types that programs cannot name get unexported names.
//
// apidiff compares a type of another package only by its import path. Inside one package, it compares fields and methods. So
// in this file, internal types can move or get aliases, but cannot lose what programs use.
func declarations(all []*types.Package, chosen func(name string) bool) string {
	f := &flattener{chosen: chosen, packages: map[string]*types.Package{}, imports: map[string]bool{}, declared: map[string]string{}}
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); public(o) && chosen(p.Name()+"."+name) {
				f.declare(o)
			}
		}
	}

	var b strings.Builder
	b.WriteString("package release\n\n")
	for _, path := range slices.Sorted(maps.Keys(f.imports)) {
		fmt.Fprintf(&b, "import %s %q\n", identifier(path), path)
	}
	b.WriteString("\n")
	for _, name := range slices.Sorted(maps.Keys(f.declared)) {
		b.WriteString(f.declared[name] + "\n")
	}
	return b.String()
}

func everyName(string) bool { return true }

func ours(p *types.Package) bool { return p != nil && strings.HasPrefix(p.Path()+"/", module+"/") }

func public(o types.Object) bool {
	return o.Exported() && o.Pkg().Name() != "main" && !strings.Contains(o.Pkg().Path()+"/", "/internal/")
}

// identifier returns a name for an import path, without the long part before a major version.
func identifier(path string) string {
	return notLetter.ReplaceAllString(versioned.ReplaceAllString(path, ""), "_")
}

var (
	notLetter = regexp.MustCompile(`\W`)
	versioned = regexp.MustCompile(`^.*/v\d+/(go/)?`)
	qualified = regexp.MustCompile(`«(.*?)»\.(\w+)`)
)

type flattener struct {
	chosen   func(name string) bool    // gets names such as stacks.Spec and stacks.Spec.Firewall
	packages map[string]*types.Package // by path
	imports  map[string]bool
	declared map[string]string // by flat name
}

// declare adds the declaration of an object, and returns its flat name.
func (f *flattener) declare(o types.Object) string {
	name := identifier(strings.TrimPrefix(o.Pkg().Path(), module+"/")) + "_" + o.Name()
	if public(o) {
		name = strings.ToUpper(name[:1]) + name[1:]
	}
	if _, started := f.declared[name]; !started {
		f.declared[name] = ""
		f.declared[name] = f.declaration(name, o)
	}
	return name
}

func (f *flattener) declaration(name string, o types.Object) string {
	switch o := o.(type) {
	case *types.Const:
		if kind := f.spell(o.Type()); !strings.HasPrefix(kind, "untyped") {
			name += " " + kind
		}
		return "const " + name + " = " + o.Val().ExactString()
	case *types.Var:
		return "var " + name + " " + f.spell(o.Type())
	case *types.Func:
		if o.Signature().TypeParams().Len() > 0 {
			return "func " + f.function(name, o) + " {}" // a generic function needs a body
		}
		return "func " + f.function(name, o)
	}
	name = f.spell(o.Type()) // with its type parameters
	named, ok := o.Type().(*types.Named)
	if !ok {
		return "type " + name + " = " + f.spell(types.Unalias(o.Type()))
	}
	f.declareConstants(named)
	switch u := named.Underlying().(type) {
	case *types.Interface:
		return "type " + name + " " + f.spell(u)
	case *types.Struct:
		return "type " + name + " struct {\n" + f.fields(named, u) + "}" + f.methods(named)
	}
	return "type " + name + " " + f.spell(named.Underlying()) + f.methods(named)
}

func (f *flattener) declareConstants(t *types.Named) {
	scope := t.Obj().Pkg().Scope()
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && public(c) && types.Identical(c.Type(), t) {
			f.declare(c)
		}
	}
}

// fields returns the fields of s that programs can select in outer. Our embedded types are written out, because their flat
// names would rename the field.
func (f *flattener) fields(outer types.Type, s *types.Struct) (text string) {
	for field := range s.Fields() {
		selected, _, _ := types.LookupFieldOrMethod(outer, true, field.Pkg(), field.Name())
		named, _ := elem(field.Type()).(*types.Named)
		switch {
		case selected != field:
			continue
		case field.Embedded() && named != nil && !ours(named.Obj().Pkg()):
			text += "\t" + f.spell(field.Type()) + "\n"
			continue
		case field.Exported():
			text += "\t" + field.Name() + " " + f.spell(field.Type()) + "\n"
		case !types.Comparable(field.Type()):
			text += "\t_ func()\n"
		}
		if inner, ok := elem(field.Type()).Underlying().(*types.Struct); ok && field.Embedded() {
			text += f.fields(outer, inner)
		}
	}
	return text
}

func (f *flattener) methods(t *types.Named) (text string) {
	for selection := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		m := selection.Obj().(*types.Func)
		if !m.Exported() || !ours(m.Pkg()) || !f.chosen(t.Obj().Pkg().Name()+"."+t.Obj().Name()+"."+m.Name()) {
			continue
		}
		receiver := f.spell(m.Signature().Recv().Type())
		if len(selection.Index()) > 1 { // of an embedded type
			receiver = f.spell(t)
			if types.NewMethodSet(t).Lookup(nil, m.Name()) == nil {
				receiver = "*" + receiver
			}
		}
		text += "\nfunc (" + receiver + ") " + f.function(m.Name(), m)
	}
	return text
}

func (f *flattener) function(name string, o *types.Func) string {
	return name + strings.TrimPrefix(f.spell(o.Type()), "func")
}

// spell returns a type with flat names, and declares or imports them.
func (f *flattener) spell(t types.Type) string {
	text := types.TypeString(t, func(p *types.Package) string {
		if !ours(p) {
			f.imports[p.Path()] = true
			return identifier(p.Path())
		}
		f.packages[p.Path()] = p
		return "«" + p.Path() + "»"
	})
	return qualified.ReplaceAllStringFunc(text, func(name string) string {
		m := qualified.FindStringSubmatch(name)
		return f.declare(f.packages[m[1]].Scope().Lookup(m[2]))
	})
}

type libraries map[string]*types.Package

func (l libraries) Import(path string) (*types.Package, error) { return l[path], nil }

// goChanges returns the incompatible changes between two results of declarations.
func goChanges(t *testing.T, was, is string) (changes []string) {
	t.Helper()
	positions := token.NewFileSet()
	var files []*ast.File
	var paths []string
	for _, text := range []string{was, is} {
		file, err := parser.ParseFile(positions, goFile, text, parser.SkipObjectResolution)
		check(t, err)
		files = append(files, file)
		for _, spec := range file.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, `"`))
		}
	}
	imported := libraries{}
	if len(paths) > 0 {
		for _, p := range load(t, packages.Config{Mode: packages.NeedName | packages.NeedTypes}, paths...) {
			imported[p.PkgPath] = p.Types
		}
	}
	config := types.Config{Importer: imported, IgnoreFuncBodies: true}
	before, err := config.Check("release", positions, files[:1], nil)
	check(t, err)
	after, err := config.Check("release", positions, files[1:], nil)
	check(t, err)
	for _, c := range apidiff.Changes(before, after).Changes {
		if !c.Compatible {
			changes = append(changes, c.Message)
		}
	}
	return changes
}

func TestGoChanges(t *testing.T) {
	t.Parallel()
	const (
		exposed = "func Find() in.Node { panic(0) }; type Group struct{ in.Node }; const Max = 3"
		hidden  = "type Node struct{ Name string; age int }; func (Node) Up() {}; func Unused() {}"
	)
	version := func(t *testing.T, folder string, edits ...string) string {
		dir, edit := t.TempDir(), strings.NewReplacer(edits...).Replace
		check(t, os.CopyFS(dir, fstest.MapFS{
			"go.mod":         {Data: []byte("module devctl\ngo 1.27")},
			"lib/a.go":       {Data: []byte(`package lib; import "devctl/` + folder + `"; ` + edit(exposed))},
			folder + "/a.go": {Data: []byte("package in; " + edit(hidden))},
		}))
		return declarations(loadSource(t, dir).packages, everyName)
	}
	released := version(t, "internal/in")
	for _, tc := range []struct{ name, folder, old, new, want string }{
		{"moved behind an alias", "internal/deep/in", "func Find() in.Node", "type Node = in.Node; func Find() Node", ""},
		{"made public", "in", "", "", ""},
		{"internal function", "internal/in", "Unused", "Other", ""},
		{"function", "internal/in", "Find", "Search", "Lib_Find: removed"},
		{"argument", "internal/in", "Find()", "Find(int)", "Lib_Find: changed"},
		{"constant", "internal/in", "3", "4", "Lib_Max: value changed"},
		{"field of a moved type", "internal/deep/in", "Name", "Title", "Node.Name: removed"},
		{"embedded method", "internal/in", "Up", "Down", "Lib_Group.Up: removed"},
		{"comparison", "internal/in", "age int", "age []int", "old is comparable"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			got := strings.Join(goChanges(t, released, version(t, tc.folder, tc.old, tc.new)), "\n")
			if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
				t.Errorf("changes are %q, want %q", got, tc.want)
			}
		})
	}
}
