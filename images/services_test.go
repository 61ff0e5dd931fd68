package images

import (
	"os"
	"path/filepath"
	"testing"
)

func TestBuildHash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("Dockerfile", "FROM scratch\n")
	write(".dockerignore", "logs\n*.tmp\n!keep.tmp\n")
	write("src/main.go", "package main\n")
	write("keep.tmp", "1")
	build := Build{Context: dir, Dockerfile: filepath.Join(dir, "Dockerfile"), Args: map[string]string{"A": "1"}}
	hash := func() string {
		sum, err := build.Hash()
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	last := hash()
	for _, step := range []struct {
		name    string
		do      func()
		changes bool
	}{
		{"nothing", func() {}, false},
		{"a source file", func() { write("src/main.go", "package other\n") }, true},
		{"an empty folder", func() { _ = os.Mkdir(filepath.Join(dir, "uploads"), 0o700) }, true},
		{"the mode of a folder", func() { _ = os.Chmod(filepath.Join(dir, "uploads"), 0o755) }, false},
		{"the umask of a file", func() { _ = os.Chmod(filepath.Join(dir, "src/main.go"), 0o664) }, false},
		{"a program", func() { _ = os.Chmod(filepath.Join(dir, "src/main.go"), 0o755) }, true},
		{"the umask of a program", func() { _ = os.Chmod(filepath.Join(dir, "src/main.go"), 0o700) }, false},
		{"a fetch", func() { write(".git/FETCH_HEAD", "x") }, false},
		{"an ignored folder", func() { write("logs/today", "x") }, false},
		{"an ignored file", func() { write("x.tmp", "x") }, false},
		{"an exception", func() { write("keep.tmp", "2") }, true},
		{"a link to the folder", func() {
			build.Context = filepath.Join(t.TempDir(), "link")
			if err := os.Symlink(dir, build.Context); err != nil {
				t.Fatal(err)
			}
		}, false},
		{"a file behind the link", func() { write("keep.tmp", "3") }, true},
		{"an argument", func() { build.Args = map[string]string{"A": "2"} }, true},
		{"the stage", func() { build.Target = "test" }, true},
		{"ignored files of this Dockerfile", func() { write("Dockerfile.dockerignore", "src\n") }, true},
		{"a file that only this Dockerfile ignores", func() { write("src/main.go", "package third\n") }, false},
	} {
		step.do()
		now := hash()
		if changed := now != last; changed != step.changes {
			t.Errorf("%s: the hash changed: %v, want %v", step.name, changed, step.changes)
		}
		last = now
	}
}
