package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/program"
)

// TestMakeOnMac checks which platform each program is built for. Scripts stand in for a Mac's uname, Docker and Go.
func TestMakeOnMac(t *testing.T) {
	tools := t.TempDir()
	log := filepath.Join(tools, "builds")
	for name, script := range map[string]string{
		"uname":  "echo Darwin",
		"docker": "echo arm64",
		"go":     `for last; do :; done; echo "${GOOS:-darwin}/$GOARCH $last" >>` + log,
	} {
		if err := program.Write(filepath.Join(tools, name), "#!/bin/sh\n"+script+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("sh", "-c", `scripts/prerequisites up && make BIN="$0" devctl "$0/etcd"`, t.TempDir())
	cmd.Dir, cmd.Env = "../..", []string{"PATH=" + tools + ":/usr/bin:/bin"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	want := "linux/arm64 ./cmd/devctl-supervisor\ndarwin/arm64 ./cmd/devctl\nlinux/arm64 go.etcd.io/etcd/server/v3"
	if got, _ := os.ReadFile(log); strings.TrimSpace(string(got)) != want {
		t.Errorf("make has built:\n%s\nwant:\n%s", got, want)
	}
}
