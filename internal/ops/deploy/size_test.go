package deploy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/ops/compose"
	"devctl/internal/planner"
	"devctl/stacks"
)

// TestLargeStacks changes the clouds' examples to 300 workers, and gives them 300 services.
func TestLargeStacks(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		cloud, service, want string
		spec                 []string // pairs of texts to replace
	}{
		{"aws", "scale: 10, expose: [80]", "", nil},
		{"digitalocean", "scale: 10, expose: [80]", "", nil},
		{"aws", "scale: 17", "5100 instances, must be at most 5000", nil},
		{"aws", "scale: 2000000000", "must be at most 5000", nil},
		{"aws", "deploy: {mode: global}", "90000 instances", nil},
		{"aws", "scale: 10, expose: [80-83]", "12000 ports, must be at most 10000", nil},
		{"aws", "", "from 1 to 500", []string{"min: 2", "min: 501"}},
		{"aws", "", "at most 254, the number of addresses for workers", []string{"0/16", "0/21", ", eu-central-1c", ""}},
		{"aws", "", "at most 398: a stack has at most 701 nodes", []string{"shards: 3", "shards: 0", "data:\n      count: 3", "data:\n      disk: 10GiB\n      count: 399"}},
	} {
		file, text := filepath.Join(t.TempDir(), "compose.yaml"), "services:\n"
		for i := range 300 {
			text += fmt.Sprintf("  web%d: {image: 'web:1', mem_limit: 128m, healthcheck: {test: [CMD, check]}, %s}\n", i, tc.service)
		}
		example, err := os.ReadFile("../../../stacks/Pulumi." + tc.cloud + ".yaml")
		if err = errors.Join(err, os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		large := strings.NewReplacer(append(tc.spec, "min: 2", "min: 300", " max: ", " max: 300 # ")...).Replace(string(example))
		err = checkLarge(large + "  devctl:services: [" + file + "]\n")
		if (err == nil) != (tc.want == "") || !strings.Contains(fmt.Sprint(err), tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

// checkLarge makes the checks of devctl, and those of the controllers for an operator.
func checkLarge(text string) error {
	spec, err := stacks.Parse("Pulumi.large.yaml", []byte(text), "large")
	if err != nil {
		return err
	}
	loaded, err := Services{Environ: func() []string { return nil }}.load(spec, &compose.Vault{Offline: true})
	if err != nil {
		return err
	}
	if err := CheckNewSize(spec, loaded); err != nil {
		return err
	}
	d := api.Target{Deployment: spec.Deployment(api.ServiceImages{}, nil)}
	for _, s := range loaded {
		s.Image = "web:1"
		d.Services = append(d.Services, s.Service)
	}
	if problems := append(planner.Obstacles(d, nil), kinds.Refusals(d.Deployment, d.Services)...); len(problems) > 0 || d.Workers.Min != 300 {
		return fmt.Errorf("%d workers: %q", d.Workers.Min, problems)
	}
	return nil
}

// TestStackAboveLimits has 703 nodes, and 6,000 instances with 12,000 ports, as a release allowed.
func TestStackAboveLimits(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../../../stacks/Pulumi.aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	stack := func(data, instances, ports int) (*stacks.Spec, api.Target) {
		text := strings.NewReplacer("min: 2", "min: 300", " max: ", " max: 300 # ", "shards: 3", "shards: 0",
			"data:\n      count: 3", fmt.Sprint("data:\n      disk: 10GiB\n      count: ", data)).Replace(string(example))
		spec, err := stacks.Parse("Pulumi.large.yaml", []byte(text), "large")
		if err != nil {
			t.Fatal(err)
		}
		d := api.Target{Deployment: spec.Deployment(api.ServiceImages{}, nil)}
		d.Services = []api.Service{{Name: "web", Instances: instances, Ports: make([]api.ServicePort, ports)}}
		return spec, d
	}
	_, running := stack(400, 6000, 2)
	if obstacles := planner.Obstacles(running, nil); len(obstacles) > 0 {
		t.Error(obstacles)
	}
	for size, refused := range map[[3]int]bool{{400, 6000, 2}: false, {399, 5500, 2}: false, {401, 6000, 2}: true, {400, 6001, 1}: true, {400, 6000, 3}: true} {
		spec, want := stack(size[0], size[1], size[2])
		if err := checkGrowth(spec, &running.Deployment, want.Deployment); (err != nil) != refused {
			t.Errorf("%v: got %v", size, err)
		}
	}
}
