package host

import (
	"cmp"
	"fmt"
	"os"

	"devctl/images"
	"devctl/internal/base/secretfile"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

// LoadForPulumi adds the services to the spec of a cloud stack, and returns its images. It is for the program and the
// plugin that Pulumi starts, which must agree. bin is the plugin's folder.
func LoadForPulumi(bin string, spec *stacks.Spec) (*images.Set, error) {
	spec.SecretVariables = func() (map[string]string, error) { return standInsFor(spec.SecretsFile()) }
	if err := compose.Publish(spec, os.Environ()); err != nil {
		return nil, err
	}

	const build = "run `make build plugin` in your clone of devctl"
	dir := NodeDir(bin, spec)
	if err := CheckProcessor(dir, spec); err != nil {
		return nil, fmt.Errorf("%w; %s", err, build)
	}
	set, err := spec.LoadImages(os.DirFS(dir))
	if err != nil {
		return nil, fmt.Errorf("load programs from %s: %w; %s", dir, err, build)
	}
	return set, nil
}

// standInsFor returns a value for each secret variable. Pulumi does not have their key, and deploys no services.
func standInsFor(path string) (map[string]string, error) {
	file, err := secretfile.Read(path)
	values := map[string]string{}
	for name := range file.Entries {
		values[name] = cmp.Or(os.Getenv(name), "unknown-to-pulumi")
	}
	return values, err
}
