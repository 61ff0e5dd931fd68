package stacks

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const foreignStack = "encryptionsalt: v1:abc\nconfig:\n  aws:region: eu-west-1\n  app:password: {secure: v1:def}\n"

func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestForeignProjects(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		project string
		files   map[string]string
		own     bool
	}{
		"another language":        {project: "runtime: nodejs"},
		"a language with options": {project: "runtime: {name: python, options: {virtualenv: venv}}"},
		"Go with its own stack":   {project: "runtime: go", files: map[string]string{"Pulumi.dev.yaml": foreignStack}},
		"Go without a stack":      {project: "runtime: go", files: map[string]string{"go.mod": "require github.com/pulumi/pulumi/sdk/v3 v3.0.0"}},
		"pinned":                  {project: "runtime: nodejs\ndevctlVersion: 0.6.0", own: true},
		"new and not pinned":      {project: "runtime: go\nstackConfigDir: stacks", own: true},
		"an older devctl has joined it": {
			project: "runtime: nodejs", files: map[string]string{"Pulumi.dev.yaml": foreignStack, "Pulumi.app.yaml": local}, own: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := map[string]string{"Pulumi.yaml": "name: infra\n" + tc.project, "app/compose.yaml": "services: {web: {image: web}}"}
			maps.Copy(files, tc.files)
			root := writeFiles(t, files)

			p := findProject(t, filepath.Join(root, "app"))
			if own := p.Name == "infra"; own != tc.own {
				t.Fatalf("the project is %s", p.Name)
			}
			if names, err := p.Stacks(); err != nil || slices.Contains(names, "dev") {
				t.Errorf("stacks: %q, %v", names, err)
			}
		})
	}
}
