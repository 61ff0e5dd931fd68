package stacks

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
	"devctl/ignition/ignitiontest"
	"devctl/internal/base/lists"
)

// loadWithSnippets loads a spec that has these files next to it.
func loadWithSnippets(t *testing.T, spec string, files map[string]string) (*Spec, error) {
	t.Helper()
	root := writeProject(t, map[string]string{"dev": spec})
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(root, "envs", name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return findProject(t, root).Load("dev")
}

func localWith(keys string) string { return "config:\n  devctl:provider: local\n  " + keys + "\n" }

func motd(text string) string {
	return "variant: fcos\nversion: 1.6.0\nstorage:\n  files:\n    - path: /etc/motd\n      contents:\n" +
		"        inline: |\n          " + text + "\n"
}

func workerHash(t *testing.T, spec *Spec, err error) string {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	config, err := ignition.Role(spec.RoleConfig(api.RoleWorker, "etcd", components.Boot{}))
	if err != nil {
		t.Fatal(err)
	}
	return config.Hash
}

func TestSnippetsOfTheGuide(t *testing.T) {
	t.Parallel()
	guide := ignitiontest.ReadGuide(t, "../docs/guides/butane.md")

	for _, provider := range []string{ProviderLocal, ProviderServers, ProviderAWS, ProviderDigitalOcean} {
		example, err := os.ReadFile("Pulumi." + provider + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		spec, err := loadWithSnippets(t, string(example)+guide.Key, guide.Files)
		if err != nil {
			t.Fatalf("%s: %v", provider, err)
		}

		want := map[api.Role]string{api.RoleMain: "company-ca.bu sysctl.bu", api.RoleWorker: "company-ca.bu sysctl.bu agent.bu"}
		if spec.MainsWork() {
			want[api.RoleMain] = want[api.RoleWorker]
		}
		for role, names := range want {
			got := lists.Map(spec.snippetsOf(role), func(s ignition.Snippet) string { return filepath.Base(s.Name) })
			if strings.Join(got, " ") != names {
				t.Errorf("%s nodes on %s get %q, want %s", role, provider, got, names)
			}
		}
	}
}

func TestOnlyTheContentOfSnippetsCounts(t *testing.T) {
	t.Parallel()
	hashOf := func(key, text string) string {
		spec, err := loadWithSnippets(t, localWith(key), map[string]string{"a.bu": text})
		return workerHash(t, spec, err)
	}
	const forAll = "devctl:butane: {all: [a.bu]}"
	text := motd("Grüße")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	without := hashOf("", text)
	with := hashOf(forAll, text)

	if with == without || with == hashOf(forAll, motd("other")) {
		t.Errorf("the hash %s does not depend on the snippet", with)
	}
	for name, test := range map[string]struct{ key, text, want string }{
		"an empty key":  {"devctl:butane: {}", text, without},
		"another role":  {"devctl:butane: {main: [a.bu]}", text, without},
		"listed twice":  {"devctl:butane: {all: [a.bu], worker: [./a.bu]}", text, with},
		"a comment":     {forAll, "# ours\n" + text, with},
		"BOM and CRLF":  {forAll, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), with},
		"UTF-16":        {forAll, utf16, with},
		"a new version": {forAll, strings.Replace(text, "1.6.0", "1.7.0", 1), with},
	} {
		if got := hashOf(test.key, test.text); got != test.want {
			t.Errorf("%s: the hash is %s, want %s", name, got, test.want)
		}
	}
}

func TestProblemsOfAllSnippets(t *testing.T) {
	t.Parallel()
	const keys = "devctl:redis: {shards: 0}\n  devctl:butane:\n    all: [own.bu, missing.bu]\n    data: [own.bu, tabs.bu]"
	_, err := loadWithSnippets(t, localWith(keys), map[string]string{
		"own.bu":  strings.Replace(motd("x"), "/etc/motd", "/etc/devctl/node.env", 1),
		"tabs.bu": "variant: fcos\nstorage:\n\tfiles: []\n",
	})
	found, ok := errors.AsType[*SpecError](err)
	if !ok {
		t.Fatalf("got %v", err)
	}

	places := lists.Map(found.Problems, func(p Problem) string {
		return Problem{File: filepath.Base(p.File), Line: p.Line, Path: p.Path}.String()
	})
	want := []string{
		"own.bu:5: storage.files[0].path: ", "Pulumi.dev.yaml:5: devctl:butane.all[1]: ", "tabs.bu:3: ",
		"Pulumi.dev.yaml:6: devctl:butane.data: ",
	}
	if diff := cmp.Diff(want, places); diff != "" {
		t.Errorf("(-want +got):\n%s\n%v", diff, err)
	}
}

func TestSnippetsHaveALimitTogether(t *testing.T) {
	t.Parallel()
	large := motd(strings.Repeat("x", ignition.MaxSnippetsSize/2))
	files := map[string]string{"a.bu": large, "b.bu": strings.Replace(large, "/etc/motd", "/etc/issue", 1)}
	_, err := loadWithSnippets(t, localWith("devctl:butane: {all: [a.bu], worker: [b.bu]}"), files)
	if err == nil || !strings.Contains(err.Error(), "cannot be used for worker nodes: the snippets have 512 KiB") {
		t.Errorf("got %v", err)
	}
}

// A program that only parses a spec must not get machines without their snippets. An app gets no snippets at all.
func TestParseReadsNoSnippets(t *testing.T) {
	t.Parallel()
	spec, err := Parse("spec.yaml", []byte(localWith("devctl:apps: [wiki]\n  devctl:butane: {all: [a.bu]}")), "dev")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ignition.Role(spec.RoleConfig(api.RoleWorker, "etcd", components.Boot{})); err == nil {
		t.Error("the config has been rendered")
	}
	if text := spec.AppList().Spec; strings.Contains(text, butaneKey) {
		t.Errorf("apps get:\n%s", text)
	}
}
