package deploy

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/stacks"
)

func TestSameServicesWithoutOrigins(t *testing.T) {
	t.Parallel()
	pinned := []api.Service{{Image: "a", Origin: &api.Origin{Sources: "hash"}}}
	if !sameServices(pinned, []api.Service{{Image: "a"}}) || sameServices(pinned, []api.Service{{Image: "b"}}) {
		t.Error("the image must count, and its origin must not")
	}
}

func servicesOf(t *testing.T, compose string) (_ Services, _ *stacks.Spec, folder string) {
	t.Helper()
	folder = t.TempDir()
	file := filepath.Join(folder, "team.yaml")
	written := os.WriteFile(file, []byte(compose), 0o600)
	spec, err := stacks.Parse("Pulumi.local.yaml", []byte(smallSpec+"  devctl:services: ["+file+"]\n"), "local")
	if err = errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	return Services{Environ: func() []string { return nil }}, spec, folder
}

func TestLoginFromACommandWithoutOutputs(t *testing.T) {
	t.Parallel()
	own, spec, _ := servicesOf(t, "services: {web: {image: web, x-devctl: {login: hub}}}\nsecrets: {hub: {external: true, x-devctl: {command: [echo, 'bob:word']}}}")
	if all, err := own.load(spec, VaultOf(nil)); err != nil || all[0].Login != "bob:word" {
		t.Errorf("the services are %+v: %v", all, err)
	}
}

func TestServiceDigestsIgnoreModes(t *testing.T) {
	t.Parallel()
	own, spec, folder := servicesOf(t, "services: {web: {image: web, configs: [c], volumes: ['./c:/mounted:ro']}}\nconfigs: {c: {file: ./c}}")
	digest := func(key, text string, mode os.FileMode) string {
		file := filepath.Join(folder, "c")
		if err := errors.Join(os.WriteFile(file, []byte(text), mode), os.Chmod(file, mode)); err != nil {
			t.Fatal(err)
		}
		return own.Digests(t.Context(), spec, key)["web"]
	}
	for _, key := range []string{"", "key"} {
		if private, public := digest(key, "a", 0o600), digest(key, "a", 0o644); private != public || private == "" {
			t.Errorf("with key %q, the digests are %q and %q", key, private, public)
		}
	}
	if digest("key", "a", 0o644) == digest("key", "b", 0o644) {
		t.Error("the digest ignores the content")
	}
}

const smallSpec = `config:
  devctl:provider: local
  devctl:nodes:
    main: {count: 3}
    worker: {min: 2, max: 2}
    data: {count: 3}
`
