package e2e

import (
	"path/filepath"
	"testing"

	"devctl/test/released"
	"devctl/test/size"
)

// recordedServices have the volumes and the database of the stack in test/released/record.
const recordedServices = `services:
  keeper: {build: web, ports: ["8081:8080"], volumes: ["data:/data"]}
  wiki: {build: web, ports: ["8082:8080"], volumes: ["pages:/data"], x-devctl: {postgres: shop}}
volumes: {data: {}, pages: {x-devctl: {replicated: true}}}
`

// TestRecoverOldBackups builds a stack from the recorded backup of a release, for each format.
func TestRecoverOldBackups(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, release     string
		onlyRedis, repeat bool
	}{
		{name: "format 0 of 0.1.0", release: "f13d7ef7", onlyRedis: true, repeat: true},
		{name: "format 1 of 0.2.0", release: "120c4956", repeat: true},
		{name: "format 2 of 0.3.0", release: "c657627f", repeat: true}, // it names no images
		{name: "format 2 of 0.6.0", release: "96c08445", repeat: true},
		{name: "format 2 of 0.7.0", release: "9f5c2a1e", repeat: true},
		{name: "format 2 of 0.8.0", release: "520acbcf", repeat: true},
		{name: "format 2 of 0.9.0", release: "23079985"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.repeat {
				size.Repeat(t, "the backup of 0.9.0 has the same test")
			}
			s := &shop{stack: newStack(t, "e2eoldbackup", "198.18.165.0/24")}
			s.withOneMain(t)
			s.withOneWorker(t)
			s.editSpec(t, "replicas: 1", "replicas: 0")

			home := filepath.Join(released.Unpack(t, "../released/testdata/"+c.release), "home")
			command := []string{"recover", "--yes", "--from", filepath.Join(home, "backups", "released")}
			if !c.onlyRedis {
				s.editSpec(t, "config:\n", "config:\n  devctl:volumeBackups: {}\n")
				s.serve(t, recordedServices)
				command = append(command, "--key", onlyFile(t, filepath.Join(home, "backup-keys", "released")))
			}
			s.must(t, command...)

			for _, key := range []string{"a", "b", "c"} {
				s.prints(t, "value of "+key, "redis", "send", "GET", key)
			}
			s.prints(t, "value of d", "redis", "send", "--to", "cache", "GET", "d")
			if !c.onlyRedis {
				s.sql(t, "TABLE orders", "kept")
				waitForPage(t, "http://"+s.endpoint()+":8081/note", "kept")
				waitForPage(t, "http://"+s.endpoint()+":8082/note", "shared")
			}
			s.must(t, "backup", "create")
		})
	}
}

func onlyFile(t *testing.T, dir string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s has %v: %v", dir, files, err)
	}
	return files[0]
}
