package compat

import (
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// unnameable returns the types that exported declarations lead to, and that other modules cannot name.
func unnameable(all []*types.Package) (names []string) {
	for line := range strings.Lines(declarations(all, everyName)) {
		if rest, isType := strings.CutPrefix(line, "type "); isType && rest[:1] == strings.ToLower(rest[:1]) {
			names = append(names, strings.Fields(rest)[0])
		}
	}
	slices.Sort(names)
	return names
}

func TestTypesCanBeNamed(t *testing.T) {
	t.Parallel()
	if names := unnameable(loadSource(t, "../..").packages); len(names) > 0 {
		t.Errorf("exported signatures use internal or unexported types: %s", strings.Join(names, ", "))
	}
}

func TestUnnameable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, fstest.MapFS{
		"go.mod":           {Data: []byte("module devctl\ngo 1.27")},
		"internal/in/a.go": {Data: []byte("package in; type (Field int; Result int; Private int)")},
		"lib/a.go": {Data: []byte(`package lib; import "devctl/internal/in"; type arg int
			type T struct{ F []in.Field; p in.Private }; func (T) M(func(arg)) *in.Result { return nil }`)},
	}))
	want := []string{"internal_in_Field", "internal_in_Result", "lib_arg"}
	if diff := cmp.Diff(want, unnameable(loadSource(t, dir).packages)); diff != "" {
		t.Errorf("types (-want +got):\n%s", diff)
	}
}
