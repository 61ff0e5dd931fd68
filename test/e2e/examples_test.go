package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// TestExamples runs the examples that need two workers, one after the other.
func TestExamples(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eexamples", "198.18.213.0/24")
	s.withoutRedis(t)
	s.editSpec(t, "count: 3", "count: 1")
	s.must(t, "up", "--yes") // it creates the network, and builds the image with Debian
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [compose.yaml]\n")
	s.step(t, "round-robin DNS", roundRobinDNS)
	s.step(t, "ZooKeeper", zooKeeper)
}

// copyExample puts the files of an example next to the spec, until the step ends.
func (s *stack) copyExample(t *testing.T, name string) {
	t.Helper()
	from, to := filepath.Join("../../examples", name), filepath.Join(s.dir, "stacks")
	files, err := os.ReadDir(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, file := range files {
			if err := os.RemoveAll(filepath.Join(to, file.Name())); err != nil {
				t.Error(err)
			}
		}
	})
}
