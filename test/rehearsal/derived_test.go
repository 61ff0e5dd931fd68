package rehearsal

import (
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
)

const specFile = "stacks/Pulumi." + lab.Stack + ".yaml"

// tunedKeys are what the steps need beyond an app's spec: a Redis Cluster, small disks, autoscaling, a closed API, a second app, and
// no ACME server.
var tunedKeys = []string{"devctl:nodes", "devctl:redis", "devctl:endpoint", "devctl:apiCidrs", "devctl:acme", "devctl:apps", "devctl:appPorts", "devctl:allow"}

// initSpec lets `stack init` derive the spec from the Compose file.
func (s *scenario) initSpec(flags ...string) {
	s.Write("admin.pub", s.SSHKey)
	s.Devctl(slices.Concat([]string{
		"-C", "stacks", "stack", "init", lab.Stack, "--ssh-key", "admin.pub",
		"--admin-cidr", network.Admin, "--backups", backups,
		"--state", "file://" + s.T.TempDir(), // the simulated clouds have no KMS
	}, s.initFlags, flags)...)
}

// tuned returns the derived spec with the tunedKeys of another one.
func (s *scenario) tuned(other string) string {
	var derived, wanted struct{ Config map[string]yaml.Node }
	text, err := os.ReadFile(filepath.Join(s.Dir, specFile))
	s.Check(err)
	s.Check(yaml.Unmarshal(text, &derived))
	s.Check(yaml.Unmarshal([]byte(other), &wanted))
	for _, key := range tunedKeys {
		delete(derived.Config, key)
		if value, found := wanted.Config[key]; found {
			derived.Config[key] = value
		}
	}
	text, err = yaml.Marshal(derived)
	s.Check(err)
	return string(text)
}
