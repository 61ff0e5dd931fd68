package discovery_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
)

func TestSharedFilesArriveAsPatches(t *testing.T) {
	t.Parallel()
	cli := etcdtest.Dial(t, etcdtest.Start(t))
	expect := func(what, base, content string) {
		t.Helper()
		a := api.Assignment{Files: []api.File{{Path: "/f"}}, Shared: map[string]string{"/f": api.HashOf(content)}}
		a, err := discovery.Complete(t.Context(), cli, a, api.Contents{api.HashOf(base): base}, 0)
		if err != nil || a.Files[0].Content != content {
			t.Fatalf("%s: got %d bytes, %v; want %d", what, len(a.Files[0].Content), err, len(content))
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	some := func(count int) (lines []string) {
		for range count {
			lines = append(lines, "the same line", fmt.Sprint("server ", random.Int()))
		}
		return lines
	}
	lines := some(1000)
	var base, content string
	for round := range 30 {
		base = strings.Join(lines, "\n")
		at := []int{0, len(lines) - 3, random.IntN(len(lines) - 3)}[round%3]
		lines = slices.Replace(lines, at, at+random.IntN(4), some(random.IntN(3))...)
		content = strings.Join(lines, "\n")
		patch, useful := discovery.EncodePatch(base, content)
		if !useful || len(patch) > 400 {
			t.Fatalf("round %d: the patch has %d bytes", round, len(patch))
		}
		put(t, cli, discovery.PatchKey(api.HashOf(content)), patch)
		expect("only a patch", base, content)
	}

	content += "\nmore"
	put(t, cli, discovery.SharedKey(api.HashOf(content)), discovery.EncodeContent(content))
	expect("an older leader writes no patch", base, content)
	wrong, _ := discovery.EncodePatch(base, base+"\nother")
	put(t, cli, discovery.PatchKey(api.HashOf(content)), wrong)
	expect("a wrong patch", base, content)
	expect("the node has missed a version", "older", content)
	if _, useful := discovery.EncodePatch("", content); useful {
		t.Error("a new file has a patch")
	}
}
