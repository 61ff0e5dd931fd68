package snippet_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
	"devctl/ignition"
	"devctl/ignition/diff"
	"devctl/ignition/ignitiontest"
	"devctl/ignition/snippet"
	"devctl/internal/base/lists"
)

const head = "variant: fcos\nversion: 1.7.0\n"

var platforms = []api.Platform{facts.Local, facts.Servers, facts.AWS, facts.DigitalOcean}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// project returns the path for a snippet with these local files, and a link to a file outside its directory.
func project(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "stacks")
	for name, text := range map[string]string{
		"ca.crt": "certificate\r\n", "agent.service": "[Service]\nExecStart=/bin/true\n", "../credentials": "secret",
		"tree/motd": "hello\n", "bad/devctl/node.env": "", "large": strings.Repeat("x", ignition.MaxSnippetsSize+1),
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	must(t, os.Symlink("../credentials", filepath.Join(dir, "outside")))
	must(t, os.Symlink("ca.crt", filepath.Join(dir, "inside")))
	return filepath.Join(dir, "team.bu")
}

const everything = `storage:
  directories: [{path: /var/lib/agent, mode: 0750, user: {name: nobody}}]
  files:
    - {path: /etc/ca.crt, contents: {local: inside}}
    - {path: /etc/empty, contents: {inline: ""}}
  links: [{path: /etc/localtime, target: ../usr/share/zoneinfo/UTC}]
  trees: [{local: tree, path: /etc}]
systemd:
  units:
    - {name: agent.service, contents_local: agent.service, dropins: [{name: more.conf, contents: "[Unit]\n"}]}
    - {name: cups.service, mask: true}
`

func TestEveryProviderTakesFilesAndUnits(t *testing.T) {
	t.Parallel()
	file := project(t)
	want := []string{
		`unit agent.service "[Service]\nExecStart=/bin/true\n"`, `unit cups.service ""`,
		`drop-in agent.service/more.conf "[Unit]\n"`,
		`file /etc/ca.crt "certificate\r\n"`, `file /etc/empty ""`, `file /etc/motd "hello\n"`,
		`directory /var/lib/agent ""`, `link /etc/localtime ""`, `setting ignition ""`,
	}

	for _, platform := range platforms {
		read, problems, err := snippet.Read(file, []byte(head+everything), platform)
		if err != nil || len(problems) > 0 {
			t.Fatalf("%s: %v %+v", platform, err, problems)
		}
		must(t, ignitiontest.Validate(t, read.Ignition))

		config, err := diff.Parse(string(read.Ignition), nil)
		must(t, err)
		got := lists.Map(config.Parts, func(p diff.Part) string { return fmt.Sprintf("%s %s %q", p.Kind, p.Name, p.Text) })
		if difference := cmp.Diff(want, got); difference != "" {
			t.Errorf("%s (-want +got):\n%s", platform, difference)
		}
		if count := strings.Count(string(read.Ignition), `"overwrite":true`); count != 4 {
			t.Errorf("%s: %d of 4 files and links replace existing ones", platform, count)
		}
	}
}

func TestAllVersionsGiveTheSameConfig(t *testing.T) {
	t.Parallel()
	const text = "variant: fcos\nversion: 1.%d.0\nstorage: {files: [{path: /etc/motd, contents: {source: 'data:,hi'}}]}\n"
	const want = `{"ignition":{"version":"3.3.0"},` +
		`"storage":{"files":[{"overwrite":true,"path":"/etc/motd","contents":{"source":"data:,hi"}}]}}`
	for minor := range 8 {
		read, problems, err := snippet.Read(project(t), fmt.Appendf(nil, text, minor), facts.Local)
		if string(read.Ignition) != want {
			t.Errorf("1.%d.0: got %s, %+v, %v", minor, read.Ignition, problems, err)
		}
	}
}

func TestLocalNodesEnableInstancesWithLinks(t *testing.T) {
	t.Parallel()
	const link = `"path":"/etc/systemd/system/multi-user.target.wants/a@1.timer","target":"/etc/systemd/system/a@.timer"`
	for _, platform := range platforms {
		read, problems, err := snippet.Read(project(t), []byte(unit("name: a@1.timer, enabled: true")), platform)
		config := string(read.Ignition)
		isLocal := platform == facts.Local
		if strings.Contains(config, link) != isLocal || strings.Contains(config, `"enabled":true`) == isLocal {
			t.Errorf("%s: got %s, %+v, %v", platform, config, problems, err)
		}
	}
}

// problemsOf returns each problem as "LINE PATH: MESSAGE".
func problemsOf(t *testing.T, text string, platform api.Platform) []string {
	t.Helper()
	_, problems, err := snippet.Read(project(t), []byte(text), platform)
	must(t, err)
	return lists.Map(problems, func(p snippet.Problem) string { return fmt.Sprintf("%d %s: %s", p.Line, p.Path, p.Message) })
}

func file(keys string) string { return head + "storage:\n  files:\n    - {" + keys + "}\n" }
func at(path string) string   { return file("contents: {inline: x}, path: " + path) }
func from(keys string) string { return file("path: /etc/a, contents: {" + keys + "}") }
func unit(keys string) string { return head + "systemd:\n  units:\n    - {" + keys + "}\n" }

func TestRefusedEverywhere(t *testing.T) {
	t.Parallel()
	const reserved = "which is reserved for devctl"
	for _, test := range []struct{ text, want string }{
		{"", "1 : is empty"},
		{head + "---\n" + head, "3 : is a second YAML document"},
		{"variant: flatcar\nversion: 1.0.0\n", `1 variant: is "flatcar", must be fcos`},
		{"variant: fcos\nversion: 1.8.0-experimental\n", "2 version: is"},
		{head + "storage: {files: /etc/a}\n", "3 : has a value of the wrong type, must be a list"},
		{head + "variant: fcos\n", `3 : mapping key "variant" already defined`},
		{head + "storrage: {}\n", "3 storrage: unused key"},
		{head + "storage:\n  disks: [{device: /dev/sdb}]\n", "4 storage.disks: must be left out"},
		{head + "ignition: {timeouts: {http_total: 1}}\n", "3 ignition: must be left out"},

		{at("/etc/devctl/node.env"), `5 storage.files[0].path: is "/etc/devctl/node.env", ` + reserved},
		{at("/usr/local/bin/devctld"), reserved},
		{at("/etc/systemd/system/haproxy.service.d/more.conf"), reserved},
		{at("/etc/systemd/system/multi-user.target.wants/etcd.service"), reserved},
		{at("/var/lib/containers/a"), reserved},
		{at("/etc/a/../machine-id"), "path is not fully simplified"},
		{at("/etc/systemd"), "a directory with files of devctl"},
		{at("/usr/bin/agent"), "must be below one of /etc,"},
		{at("etc/a"), "5 storage.files[0].path: path not absolute"},
		{head + "storage:\n  trees: [{local: bad, path: /etc}]\n", `4 storage.trees: is "/etc/devctl/node.env"`},
		{file("path: /etc/a, mode: 644, contents: {inline: x}"), "5 storage.files[0].mode: unreasonable mode"},
		{file("path: /etc/a, mode: 04755, contents: {inline: x}"), "5 storage.files[0].mode: setuid"},

		{from("local: missing"), "5 storage.files[0].contents.local: open "},
		{from("local: ../credentials"), "must be in the directory of the snippet"},
		{from("local: outside"), "as must the target of a link"},
		{from("local: /outside"), "as must the target of a link"},
		{from("local: large"), "the limit is 512 KiB"},
		{unit("name: a.service, contents_local: outside"), "as must the target of a link"},
		{head + "storage: {trees: [{local: ., path: /etc}]}\n", "would publish all files"},
		{from("source: 'https://example.com/a'"), "needs verification.hash"},
		{from("source: 'https://me:pw@example.com/a'"), "snippets are not secret"},
		{from("source: 's3://bucket/a'"), "must start with https://"},
		{from("source: 'https://example.com/a', verification: {hash: sha256-" + strings.Repeat("/", 64) + "}"), "hexadecimal digits"},
		{from("source: 'data:,plain', compression: gzip"), "5 storage.files[0]: would stop the boot"},
		{from("inline: x, verification: {hash: sha256-" + strings.Repeat("0", 64) + "}"), "5 storage.files[0]: would stop the boot"},

		{unit("name: devctl-agent.service, dropins: [{name: a.conf}]"), `5 systemd.units[0].name: is "devctl-agent.service"`},
		{unit("name: etcd.service, mask: true"), reserved},
		{unit("name: app-web-1.service"), reserved},
		{unit("name: ../a.service"), "must be the name of a unit"},
		{unit("name: a.service, dropins: [{name: ../etcd.service.d/a.conf}]"), "must be a file name"},
		{unit("name: a@.service, enabled: true"), "enable its instances"},
		{unit("name: a.service, enabled: true, contents: '[Unit]'"), "has no install section"},
	} {
		for _, platform := range platforms {
			if got := problemsOf(t, test.text, platform); len(got) != 1 || !strings.Contains(got[0], test.want) {
				t.Errorf("%s on %s: got %q, want %q", test.text, platform, got, test.want)
			}
		}
	}
}

func TestOnlyOnCoreOS(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ text, want string }{
		{head + "passwd: {users: [{name: agent}]}\n", "3 passwd: only works on"},
		{head + "kernel_arguments: {should_exist: [quiet]}\n", "3 kernel_arguments: only works on"},
		{head + "storage: {links: [{path: /etc/a, target: /etc/b, hard: true}]}\n", "3 storage.links[0].hard: only works on"},
		{head + "storage: {directories: [{path: /srv/a, overwrite: true}]}\n", "3 storage.directories[0].overwrite: only"},
		{file("path: /etc/hosts, append: [{inline: x}]"), "5 storage.files[0].append: only works on"},
		{file("path: /etc/a"), "5 storage.files[0]: has no contents"},
		{at("/etc/systemd/system/a.service"), "must be written under systemd.units"},
		{unit("name: a.service, mask: false"), "5 systemd.units[0].mask: only works on"},
	} {
		for _, platform := range platforms {
			got := strings.Join(problemsOf(t, test.text, platform), "\n")
			if platform.Facts().CoreOS && got != "" || !platform.Facts().CoreOS && !strings.Contains(got, test.want) {
				t.Errorf("%s on %s: got %q", test.text, platform, got)
			}
		}
	}
}

func TestAllProblemsAtOnce(t *testing.T) {
	t.Parallel()
	const text = head + `passwd:
  users: [{name: agent}]
storage:
  files:
    - path: /etc/devctl/a
      content: {inline: x}
    - path: /etc/b
      contents: {local: missing}
systemd:
  units: [{name: etcd.service}]
`
	place := func(problem string) string { return strings.SplitN(problem, ":", 2)[0] }
	want := []string{
		"3 passwd", "7 storage.files[0].path", "8 storage.files[0].content", "10 storage.files[1].contents.local",
		"12 systemd.units[0].name",
	}
	if difference := cmp.Diff(want, lists.Map(problemsOf(t, text, facts.Servers), place)); difference != "" {
		t.Errorf("(-want +got):\n%s", difference)
	}
}

// A new file or unit of devctl must be reserved, and no snippet may replace a directory above it.
func TestDevctlKeepsAllItsParts(t *testing.T) {
	t.Parallel()
	for _, platform := range platforms {
		texts := map[string]bool{}
		for _, role := range api.Roles() {
			for _, part := range ownParts(t, platform, role) {
				switch part.Kind {
				case diff.Unit:
					texts[unit("name: "+part.Name)] = true
				case diff.File, diff.Directory:
					for name := part.Name; name != "/"; name = filepath.Dir(name) {
						texts[at(name)] = true
					}
				}
			}
		}

		file := project(t)
		for text := range texts {
			if _, problems, _ := snippet.Read(file, []byte(text), platform); len(problems) == 0 {
				t.Errorf("%s accepts:\n%s", platform, text)
			}
		}
	}
}

func ownParts(t *testing.T, platform api.Platform, role api.Role) []diff.Part {
	daemon := ignition.Source{URL: "https://example.com/devctld", SHA256: strings.Repeat("0", 64)}
	own, err := ignition.Role(ignition.RoleConfig{
		Stack: "prod", Role: role, Platform: platform, Works: role == api.RoleMain && !platform.Facts().CoreOS,
		Mains: []api.Peer{{Name: "main-1", Address: "10.0.0.11"}}, EtcdImage: "etcd", Machine: "small",
		Images: "https://example.com/images", Registry: "https://example.com/registry",
		Downloads: []ignition.Download{{Path: api.Daemon, Mode: 0o755, Source: daemon}},
	})
	must(t, err)
	config, err := diff.Parse(string(own.Ignition), nil)
	must(t, err)
	return config.Parts
}
