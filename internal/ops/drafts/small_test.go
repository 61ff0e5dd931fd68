package drafts

import (
	"errors"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/stacks"
)

func TestNameFor(t *testing.T) {
	t.Parallel()
	for dir, want := range map[string]string{
		"/src/shop": "shop", "/src/My_Shop.v2": "my-shop-v2", "/01-wiki": "wiki", "/": "app", "/商店": "app",
		"/nextcloud-and-redis-mariadb": "nextcloud-and-redis",
	} {
		if got := NameFor(dir); got != want {
			t.Errorf("%s: %s, want %s", dir, got, want)
		}
	}
}

func TestCreateSmall(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	create := func(folder, stack string, taken ...netip.Prefix) (*stacks.Spec, error) {
		dir := filepath.Join(root, folder)
		p, err := stacks.FindProject(dir)
		if err == nil {
			_, err = Small(p, dir, stack, taken)
		}
		if err == nil {
			p, err = stacks.FindProject(dir)
		}
		if err != nil {
			return nil, err
		}
		return p.Load(stack)
	}
	if _, err := create("", "shop"); err == nil || !strings.Contains(err.Error(), "has no compose.yaml") {
		t.Errorf("in an empty folder: %v", err)
	}
	for _, name := range []string{"compose.yaml", "docker-compose.yml", "compose.override.yaml", "a, b/docker-compose.yml"} {
		if err := writeNew(filepath.Join(root, name), nil); err != nil {
			t.Fatal(err)
		}
	}
	first, _ := localNetwork(findProject(t, root), "shop", nil)
	shop, err := create("", "shop", first)
	if err != nil {
		t.Fatal(err)
	}
	if shop.Size() != 2 || shop.Network.CIDR == first.String() || !slices.Equal(shop.Services, []string{"../compose.yaml", "../compose.override.yaml"}) {
		t.Errorf("the spec is %+v", shop)
	}
	if !shop.Releases.StartsFirst() {
		t.Error("the visitors of a new stack wait for each release")
	}
	if _, err := create("", "shop"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("the second time: %v", err)
	}
	if wiki, err := create("a, b", "wiki"); err != nil || !slices.Equal(wiki.Services, []string{"../a, b/docker-compose.yml"}) {
		t.Errorf("in a folder of the project: %+v, %v", wiki, err)
	}
}
