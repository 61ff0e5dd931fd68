package compose

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

// mounted describes what the services mount, or returns the error.
func mounted(paths []string, vault *Vault) string {
	dir := filepath.Dir(paths[0])
	services, err := Load(team(paths), []string{"PWD=" + dir, "HOME=" + dir + "/home"}, vault)
	if err != nil {
		return err.Error()
	}
	var out []string
	for _, s := range services {
		part := func(number int) string {
			c := s.Parts[number-1]
			return strings.Join(append([]string{filepath.Base(c.Source)}, c.Hollow...), " without ")
		}
		for _, v := range s.OfInstance(s.Instances).Volumes {
			if v.Part > 0 {
				v.Name += " from " + part(v.Part)
			}
			out = append(out, v.Name)
		}
		for _, target := range slices.Sorted(maps.Keys(s.Copies.Mounts)) {
			out = append(out, "copy of "+part(s.Copies.Mounts[target]))
		}
		for _, f := range s.Files {
			out = append(out, "text at "+f.Path)
		}
		out = append(out, slices.Concat(s.Tmpfs, s.Uncopied)...)
	}
	return "<" + strings.Join(out, ", ") + ">"
}

// checkout writes a project whose service a has the volumes. more continues its Compose file.
func checkout(t *testing.T, volumes, more string) []string {
	return files(t, map[string]string{
		"team.yaml": "services:\n  a:\n    image: a\n    volumes: [" + volumes + "]\n" + more,
		"app/main":  "code", "app/node_modules/x.db": "x", "empty/.gitkeep": "", "pg/PG_VERSION": "17", "uploads/cat": "x",
		"a.conf": "text", "zone": "\xff", "long": strings.Repeat("x", maxInlineFile+1), "new.db": "", "old.db": "rows",
		".env":         "HERE=${PWD}/state\nMINE=$HOME/mine\nBELOW=${MINE}/below\n",
		"sub/base.yml": "services: {b: {image: b, volumes: ['./state:/x', '~/devctl-absent:/y']}}",
	})
}

func TestMounts(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ volumes, more, want string }{
		{"./state:/x, ./empty/:/y, /srv/devctl-absent:/z", "", "<project.state, project.empty, host.srv.devctl-absent>"},
		{"'${PWD}/state:/x', '~/devctl-absent:/y', '${HOME}/other:/z'", "", "<project.state, home.devctl-absent, home.other>"},
		{"'${HERE}:/x', '${BELOW}:/y'", "", "<project.state, home.mine.below>"},
		{"'./state:${HOME}/x', '${PWD}/empty:${PWD}/empty'", "", "<project.state, project.empty>"},
		{"../state:/x, ./a.b:/y, ./a/b:/z", "", "<project.state-" + api.HashOf("../state")[:8] + ", project.a-b-" + api.HashOf("a.b")[:8] + ", project.a.b>"},
		{"", "include: [sub/base.yml]", "<project.sub.state, home.devctl-absent>"},
		{"", "    extends: {file: sub/base.yml, service: b}", "<project.sub.state, home.devctl-absent>"},
		{"./state:/x:ro", "  b: {image: b, volumes: [./state:/y]}", "<project.state, project.state>"},
		{"", "  My_db: {image: b, volumes: [./state:/y]}\n  c: {image: c, volumes_from: [My_db]}", "<project.state, project.state>"},
		{"/var/lib/a/", "  b: {image: b, volumes_from: [a]}", "<a.var.lib.a, a.var.lib.a>"},
		{"/x, own:/y, all:/z", "    scale: 2\nvolumes: {all: , own: {x-devctl: {per_instance: true}}}", "<a.x.instance-2, own.instance-2, all>"},
		{"one:/x, two:/y:nocopy", "volumes: {one: {external: true, name: kept}, two: {driver_opts: {type: none, o: bind, device: /srv}}}", "<kept, two>"},
		{"./app:/x:ro, ./zone:/y:ro, ./long:/z:ro, ./a.conf:/c:ro", "", "<copy of app, copy of zone, copy of long, text at /c>"},
		{"", "    configs: [c]\nconfigs: {c: {file: zone}}", "<copy of zone>"},
		{"./app:/x:cached, /x/node_modules", "", "<project.app from app without node_modules, a.x.node_modules>"},
		{"./zone:/x", "    scale: 2", "<project.zone.devctl-file.instance-2 from zone>"},
		{"./new.db:/x", "", ".devctl-file>"},
		{"{type: tmpfs, target: /t, tmpfs: {size: 1k}}", "", "</t:mode=1777,size=1024>"},

		{"./pg:/x", "", "write ./pg:/x:ro. For data that stays on the stack, write project.pg:/x"},
		{"./uploads:/x", "", "a service may have written cat"},
		{"./old.db:/x", "", "it is named like a database"},
		{"./absent.conf:/x", "", "has a file that cannot be read"},
		{"./absent:/x:ro", "", "has a file that cannot be read"},
		{"./state:/x", "  b: {image: b, volumes: [./state/in:/y]}", "add ./state/in:/x/in"},
		{"./state:/x", "  project: {image: b, volumes: [/state]}", "would share the volume project.state"},
		{"./docker.sock:/x:ro", "", "nodes run no Docker"},
		{"/lib/modules:/x", "", "part of one machine's system"},
		{"./a.conf:/x", "    deploy: {mode: global}", "add :ro wherever /x is mounted"},
		{"one:/x", "volumes: {one: {driver_opts: {type: nfs}}}", "nodes mount no other file systems"},
		{"", "    volumes_from: ['container:x']", "must be another service that lists volumes"},
	} {
		if got := mounted(checkout(t, tc.volumes, tc.more), &Vault{}); !strings.Contains(got, tc.want) {
			t.Errorf("%s %s:\n got %s\nwant %s", tc.volumes, tc.more, got, tc.want)
		}
	}
}

// TestMountsStay checks that what a folder holds later does not change what the stack has.
func TestMountsStay(t *testing.T) {
	t.Parallel()
	running := []api.Service{{Name: "a", Files: []api.File{{Path: "/long"}}, Volumes: []api.Volume{
		{Name: "project.pg"}, {Name: "project.app"}, {Name: "project.uploads", ReadOnly: true}, {Name: "project.gone", Part: 1},
		{Name: "project.rows.devctl-file"}, {Name: "project.empty.devctl-file"},
	}}}
	for volumes, want := range map[string]string{
		"./pg:/x, ./app:/y, ./uploads:/z:ro, ./long:/long:ro": "<project.pg, project.app, project.uploads, text at /long, ./app>",

		"./app:/y:ro": "<copy of app>",
		"./rows:/x":   "<project.rows.devctl-file>",
		"./empty:/x":  "<project.empty.devctl-file>",
		"./gone:/x":   "cannot be read",
	} {
		if got := mounted(checkout(t, volumes, ""), &Vault{Running: running}); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", volumes, got, want)
		}
	}
	if err := Check(team(checkout(t, "./pg:/x", "")), nil); err != nil {
		t.Errorf("without the stack: %v", err)
	}
}

func TestGitTellsCodeFromData(t *testing.T) {
	t.Parallel()
	for volumes, want := range map[string]string{"./uploads:/x": "<project.uploads from uploads>", "./app:/x": "Git ignores its files", "./sub:/x": "from sub>"} {
		paths := checkout(t, volumes, "")
		git := exec.Command("sh", "-ec", "git init -q; echo app >.gitignore; git add uploads")
		git.Dir = filepath.Dir(paths[0])
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if got := mounted(paths, &Vault{}); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", volumes, got, want)
		}
	}
}

// TestLargeFilesAreNotRead is not parallel, because it counts all allocations.
func TestLargeFilesAreNotRead(t *testing.T) {
	for _, tc := range []struct {
		volumes, more string
		size          int64
		want          string
	}{
		{"./long:/x:ro", "", 300 << 20, "<copy of long>"},
		{"./long:/x", "", maxCopySize + 1, fmt.Sprintf("at most %d GiB", maxCopySize>>30)},
		{"", "    secrets: [s]\nsecrets: {s: {file: long}}", 300 << 20, "must be at most 512 KiB"},
	} {
		paths := checkout(t, tc.volumes, tc.more)
		if err := os.Truncate(filepath.Join(filepath.Dir(paths[0]), "long"), tc.size); err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := mounted(paths, &Vault{})
		if runtime.ReadMemStats(&after); !strings.Contains(got, tc.want) || after.TotalAlloc-before.TotalAlloc > 100<<20 {
			t.Errorf("%+v: got %s with %d MiB", tc, got, (after.TotalAlloc-before.TotalAlloc)>>20)
		}
	}
}
