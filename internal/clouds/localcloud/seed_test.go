package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud/localcloudtest"
	"devctl/test/size"
)

// TestStoresCopyFromEachOther fills two stores that have a base in common, and a third one with the images of both.
func TestStoresCopyFromEachOther(t *testing.T) {
	size.Long(t, "it fills three image stores")
	const name = "lcseed"
	c, ctx := connect(t), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	shared, err := localcloudtest.Set()
	must(err)
	t.Cleanup(func() {
		ctx := context.Background()
		endLeasesOf(t, c, name)
		_, err := c.removeStores(ctx, name)
		must(errors.Join(err, c.RemoveImages(ctx, "localhost/"+name+"/*")))
	})
	service := func(id, command string) images.Image {
		file := images.File{Name: "Containerfile", Mode: 0o644, Data: []byte("ARG BASE\nFROM $BASE\nRUN " + command)}
		return images.Image{Name: id, Ref: "localhost/" + name + "/" + id + ":1", Files: []images.File{file}}
	}
	a := service("a", "rm -r /etc/apt && mkdir /etc/apt && touch /etc/apt/a")
	b := service("b", "rm -r /etc/apt/*\nRUN touch /etc/apt/b")
	fill := func(store string, services ...images.Image) (_ *images.Set, said string) {
		t.Helper()
		set := *shared
		set.Store, set.Services = store, services
		must(c.EnsureArtifacts(ctx, &set, func(line string) { said += line + "\n" }))
		t.Log(said)
		return &set, said
	}
	fill(name+"-artifacts-a", a)
	if _, said := fill(name+"-artifacts-b", b); !strings.Contains(said, "loading 1 of 1 images") {
		t.Errorf("a store with a new image says:\n%s", said)
	}
	both, said := fill(name+"-artifacts-both", a, b)
	if strings.Contains(said, "loading") {
		t.Errorf("a store with known images says:\n%s", said)
	}

	connect(t, alpha) // removes the node before its store
	g := group(t, c, alpha, api.RoleData, 1)
	g.Store = both.Store
	nodes, _ := converge(t, c, g, false)
	for _, img := range both.Services {
		list := "podman run --rm --pull=never --network=host --cgroups=disabled " + img.Ref + " ls /etc/apt"
		if got := on(t, c, nodes["data-1"], list); got != img.Name {
			t.Errorf("image %s has the files %q", img.Name, got)
		}
	}
}

func TestSeedPlan(t *testing.T) {
	t.Parallel()
	const stores = `[
		{"Dir": "one", "Layers": [{"id": "1", "diff-digest": "base"},
			{"id": "2", "parent": "1", "diff-digest": "app", "flags": {"incomplete": true}}]},
		{"Dir": "two", "Layers": [{"id": "1", "diff-digest": "base"}, {"id": "2", "parent": "1", "diff-digest": "app"}],
			"Images": [{"id": "9", "names": ["web"], "layer": "2"}]}]`
	for _, test := range []struct{ name, ref, layers, want string }{
		{"known image", "web", "base app", "layer one 1: layer two 2:1 image two 9"},
		{"other name", "api", "base app", "layer one 1: layer two 2:1"},
		{"other build", "web", "base newer", "layer one 1:"},
		{"fewer layers", "web", "base", "layer one 1:"},
		{"other parent", "web", "app", ""},
	} {
		var plan seedPlan
		if err := json.Unmarshal([]byte(stores), &plan.sources); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			plan.add(test.ref, strings.Fields(test.layers))
		}
		if got := strings.Join(plan.parts, " "); got != test.want {
			t.Errorf("%s: copies %q, want %q", test.name, got, test.want)
		}
	}
}
