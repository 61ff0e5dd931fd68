package agent

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/internal/base/diskuse"
)

func TestContentsOfADisk(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	in := func(name string) string { return filepath.Join(root, name) }
	for name, mib := range map[string]int{
		"volumes/uploads/_data/a": 1, "volumes/cache_redis-2/_data/a": 1, "volumes/shop_postgres-abcdefgh-1/_data/a": 1,
		"images/layer": 3, "backups/1/a": 4, "upload": 1,
	} {
		noise := make([]byte, mib<<20)
		rand.Read(noise)
		if err := os.MkdirAll(filepath.Dir(in(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(in(name), noise, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Link(in("backups/1/a"), in("backups/same")); err != nil {
		t.Fatal(err)
	}
	p := places{
		volumes: in("volumes"), images: []string{in("images")}, backups: []string{in("backups")}, logs: []string{in("none")},
	}
	device, _ := diskuse.FileSystem(root)
	c := p.contentsOf(t.Context(), device)
	got := api.DiskContents{
		Volumes: c.Volumes >> 20, Databases: c.Databases >> 20, Images: c.Images >> 20, Backups: c.Backups >> 20, Logs: c.Logs,
	}
	if want := (api.DiskContents{Volumes: 1, Databases: 2, Images: 3, Backups: 4}); got != want {
		t.Errorf("got %+v MiB, want %+v", got, want)
	}
	if other := p.contentsOf(t.Context(), device+1); *other != (api.DiskContents{}) {
		t.Errorf("another disk has %+v", *other)
	}
}
