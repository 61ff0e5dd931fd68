package stacks

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
)

const withoutWorkers = "  devctl:nodes: {worker: {min: 0}}\n"

func TestWorkingMains(t *testing.T) {
	t.Parallel()
	s, err := Parse("Pulumi.test.yaml", []byte(local+withoutWorkers), "test")
	if err != nil {
		t.Fatal(err)
	}
	d := s.Deployment(api.ServiceImages{}, nil)
	if len(d.Nodes) != 3 || len(d.VolumeNodes()) != 3 || d.Balancer.Instances != 3 || d.Redis.Shards != 0 {
		t.Errorf("want three nodes that run everything, got %+v", d)
	}
	config, err := ignition.Role(s.RoleConfig(api.RoleMain, "etcd:1", components.Boot{}))
	for _, want := range []string{"DEVCTL_WORKS=true", "devctl-network.socket", "--election-timeout=1000", "MemoryLow="} {
		if !strings.Contains(string(config.Butane), want) {
			t.Errorf("the config lacks %s: %v", want, err)
		}
	}
}

func TestInvalidWorkingMains(t *testing.T) {
	t.Parallel()
	for want, text := range map[string]string{
		"worker.min: is 0, must be at least 1":        awsSpec + withoutWorkers,
		"worker.max: is 2, must be left out":          local + "  devctl:nodes: {worker: {min: 0, max: 2}}\n",
		"worker.max: is 0, must be a number from min": local + "  devctl:nodes: {worker: {max: 0}}\n",
		"autoscale: is given, must be left out":       local + "  devctl:nodes: {worker: {min: 0, autoscale: {cpu: 50}}}\n",
		"redis.shards: is 3, must be 0":               local + withoutWorkers + "  devctl:redis: {shards: 3}\n",
		"page.port: is 9447, must be another port":    local + withoutWorkers + "  devctl:page: {port: 9447}\n",
	} {
		if _, err := Parse("Pulumi.test.yaml", []byte(text), "test"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
