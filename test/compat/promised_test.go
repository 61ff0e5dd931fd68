package compat

// This file reads the promised Go names from the manual, which is their only list.

import (
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

const promisePage = "../../docs/reference/compatibility.md"

var (
	packageRow = regexp.MustCompile("(?m)^\\| `" + module + `/([\w/]+)` + "` \\|(.*)$")
	codeSpan   = regexp.MustCompile("`([^`]+)`")
)

// promise has names such as stacks.FindProject, stacks.Spec.Firewall, and api.Client.* for all methods of a type.
type promise []string

func promisedNames(t *testing.T) (names promise) {
	t.Helper()
	for _, row := range packageRow.FindAllStringSubmatch(read(t, promisePage), -1) {
		for _, span := range codeSpan.FindAllStringSubmatch(row[2], -1) {
			names = append(names, path.Base(row[1])+"."+span[1])
		}
	}
	if len(names) == 0 {
		t.Fatalf("%s has no table of Go names", promisePage)
	}
	return names
}

// has reports whether a name is promised. A promised method also promises its type.
func (p promise) has(name string) bool {
	return slices.ContainsFunc(p, func(promised string) bool {
		if typeName, allMethods := strings.CutSuffix(promised, ".*"); allMethods && strings.HasPrefix(name, typeName+".") {
			return true
		}
		return promised == name || strings.HasPrefix(promised, name+".")
	})
}

func TestPromisedNamesExist(t *testing.T) {
	t.Parallel()
	exported := map[string]types.Object{}
	for _, p := range loadSource(t, "../..").packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); public(o) {
				exported[p.Name()+"."+name] = o
			}
		}
	}

	for _, name := range promisedNames(t) {
		parts := strings.Split(strings.TrimSuffix(name, ".*"), ".")
		o := exported[parts[0]+"."+parts[1]]
		if o == nil || len(parts) > 2 && !has(o.Type(), parts[2]) {
			t.Errorf("%s lists %s, which does not exist", promisePage, name)
		}
	}
}

func TestOnlyPromisedNamesAreDeclared(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module devctl\ngo 1.27")},
		"lib/a.go": {Data: []byte(`package lib
			type Role string; const (Main Role = "main"; Port = 1)
			type Node struct{ Role Role }; func (Node) Up() {}; func (Node) Down() {}
			type Client struct{}; func (Client) Find() Node { panic(0) }
			type Other struct{}; func Open() {}; func Helper() {}`)},
	}))

	got := declarations(loadSource(t, dir).packages, promise{"lib.Open", "lib.Client.*", "lib.Node.Up"}.has)
	want := `package release


type Lib_Client struct {
}
func (Lib_Client) Find() Lib_Node
const Lib_Main Lib_Role = "main"
type Lib_Node struct {
	Role Lib_Role
}
func (Lib_Node) Up()
func Lib_Open()
type Lib_Role string
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("declarations (-want +got):\n%s", diff)
	}
}
