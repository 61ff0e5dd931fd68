package released

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/engine"
	"devctl/internal/ops/access"
	"devctl/internal/ops/planfile"
	"devctl/internal/ops/stackstate"
	"devctl/internal/pki"
	"devctl/stacks"
	"devctl/test/program"
	"devctl/test/size"
)

func TestSpecs(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		for _, name := range []string{stack, "aws", "digitalocean"} {
			file := dir + "/Pulumi." + name + ".yaml"
			spec, err := stacks.Parse(file, read(t, file), name)
			check(t, err)
			for key, value := range map[string]any{"provider": spec.Provider, "cidr": spec.Network.CIDR, "maxmemory": spec.Redis.MaxMemory, "shards": spec.Redis.Shards} {
				if !regexp.MustCompile(fmt.Sprintf(`%s: %v\s`, key, value)).Match(read(t, file)) {
					t.Errorf("%s: %s is read as %v", name, key, value)
				}
			}

			edit(t, file, "\nconfig:\n", "\nconfig:\n  devctl:format: 1\n")
			marked, err := stacks.Parse(file, read(t, file), name)
			check(t, err)
			if d := stacks.Diff(spec, marked); len(d) > 0 {
				t.Errorf("%s with its format: %v", name, d)
			}
			edit(t, file, "format: 1", "format: 99\n  devctl:gpus: 2")
			_, err = stacks.Parse(file, read(t, file), name)
			if refused(t, err); err != nil && strings.Contains(err.Error(), "gpus") {
				t.Errorf("a newer key counts as a mistake: %v", err)
			}
		}
	})
}

func open(t *testing.T, dir string) (*engine.Stack, error) {
	return engine.Open(t.Context(), engine.Options{Project: "devctl", Stack: stack, Home: dir + "/home", BinDir: filepath.Dir(program.Built(t, "pulumi"))})
}

func TestStates(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		if releaseOf(t) != latest {
			size.Long(t, "it runs the engine for each release")
		}
		s, err := open(t, dir)
		check(t, err)
		checkState(t, s)

		checkpoint, export := dir+"/home/state/.pulumi/stacks/devctl/released.json", dir+"/export.json"
		check(t, os.Remove(checkpoint))
		check(t, s.Import(t.Context(), read(t, export), false))
		checkState(t, s)

		for _, file := range []string{checkpoint, export} {
			edit(t, file, `"statsUrl":`, `"devctlFormat": 99, "statsUrl":`)
		}
		refused(t, s.Import(t.Context(), read(t, export), true))
		_, err = open(t, dir)
		refused(t, err)
	})
}

// checkState checks the outputs with their secrets, and that each role has its machines.
func checkState(t *testing.T, s *engine.Stack) {
	t.Helper()
	outputs, err := s.Outputs(t.Context())
	check(t, err)
	values := map[string]any{}
	for name, o := range outputs {
		values[name] = o.Value
	}
	out, err := stacks.DecodeOutputs(values)
	check(t, err)
	if out.Endpoint.Address != "198.18.164.10" || out.Secrets[api.SecretRedisApp] != password || len(out.Controllers) != 3 {
		t.Errorf("outputs: %+v", out)
	}
	_, err = pki.ClientTLS(out.CACert, pki.Pair{Cert: out.AdminCert, Key: out.AdminKey})
	check(t, err)
	check(t, stackstate.CheckOwn(t.Context(), "released", s))
	all, err := s.Resources(t.Context())
	check(t, err)
	for _, role := range api.Roles() {
		if !slices.ContainsFunc(all, func(r engine.Resource) bool { return r.Inputs["role"] == string(role) }) {
			t.Errorf("the state has no %s nodes", role)
		}
	}
}

func TestImportedSecrets(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		s, err := open(t, dir)
		check(t, err)
		all, err := s.Secrets()
		if err != nil || len(all) != 1 {
			t.Fatalf("secrets: %v, %v", all, err)
		}
		for key, when := range all {
			if got, err := s.Secret(t.Context(), key); err != nil || got != password || when.IsZero() {
				t.Errorf("%s is %q since %v: %v", key, got, when, err)
			}
			check(t, s.SetSecret(t.Context(), key, "another", when))
		}
		_, err = open(t, dir)
		check(t, err)
		edit(t, dir+"/home/stacks/devctl/released/format", "1", "99")
		_, err = open(t, dir)
		refused(t, err)
	})
}

func TestPlans(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		file := dir + "/plan.json"
		p, err := planfile.Read(file) // its checksum covers all fields
		check(t, err)
		added := slices.ContainsFunc(p.Deployment, func(d planfile.Deployed) bool { return d.Node == "data-4" })
		if p.Stack != stack || p.Spec["devctl:nodes.data.count"] != "4" || len(p.Operations) == 0 || !added {
			t.Errorf("plan: %+v", p)
		}
		edit(t, file, `"version": 1`, `"version": 99`)
		_, err = planfile.Read(file)
		refused(t, err)
	})
}

func TestAccessFiles(t *testing.T) {
	eachRelease(t, first, func(t *testing.T, dir string) {
		file := dir + "/access.json"
		f, err := access.Read(file, time.Time{}) // before it has expired
		check(t, err)
		if f.Stack != stack || f.Name != "alice" || f.Role != api.Operator || f.Endpoint != "198.18.164.10" || len(f.Controllers) != 3 {
			t.Errorf("access: %+v", f)
		}
		_, err = pki.ClientTLS(f.CACert, pki.Pair{Cert: f.Cert, Key: f.Key})
		check(t, err)
		appendFields(t, file, `"key": {}, "format": 99`)
		_, err = access.Read(file, time.Time{})
		refused(t, err)
	})
}
