package main

import (
	"os"
	"os/exec"
	"testing"
	"testing/fstest"

	"devctl/test/size"
)

// TestInstallOnARM runs the Makefile with tiny programs. Machines must get the same bytes from a laptop with arm64 and
// from CI on amd64.
func TestInstallOnARM(t *testing.T) {
	size.Repeat(t, "it installs for another processor than TestInstall")
	files := fstest.MapFS{
		"go.mod":         {Data: []byte("module tiny\n")},
		"tools/go.mod":   {Data: []byte("module tools\n")},
		"tools/go.sum":   {},
		"scripts/pulumi": {Data: []byte("#!/bin/sh\ntouch $1\n"), Mode: 0o755},
	}
	for _, dir := range []string{"cmd/devctl", "cmd/devctld", "cmd/devctl-supervisor", "tools"} {
		files[dir+"/main.go"] = &fstest.MapFile{Data: []byte("package main\nfunc main() {}\n")}
	}
	for _, name := range []string{"Makefile", "scripts/step"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = &fstest.MapFile{Data: text, Mode: 0o755}
	}
	script := exec.Command("sh", "-euxc", `
install() { make install PREFIX="$PWD/usr" etcd_pkg=. etcdctl_pkg=. etcdutl_pkg=. "$@"; }
install BIN=laptop GOARCH=arm64
go version -m usr/lib/devctl/devctld | grep GOARCH=arm64
cp -r usr/lib/devctl/cloud from-laptop
install BIN=ci GOARCH=amd64
for name in devctld etcd etcdctl; do cmp from-laptop/$name usr/lib/devctl/$name; done
test ! -e usr/lib/devctl/cloud

# An older Go writes another build ID and another version.
go build -C tools -ldflags -buildid=older -o ../ci/etcd .
LC_ALL=C sed -i 's/go1[.]/go0./g' ci/etcd
install BIN=ci GOARCH=amd64
cmp from-laptop/etcd ci/etcd

install BIN=ci GOARCH=amd64 arm64
for name in devctld etcd etcdctl; do cmp laptop/$name ci/arm64/$name; done
install BIN=ci GOARCH=amd64
cmp laptop/devctld usr/lib/devctl/arm64/devctld`)
	script.Dir = t.TempDir()
	if err := os.CopyFS(script.Dir, files); err != nil {
		t.Fatal(err)
	}
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
}
