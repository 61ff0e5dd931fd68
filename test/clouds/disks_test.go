package clouds

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/stacks"
	"devctl/test/size"
)

const awsVolume, typeVolume = "aws:ebs/volume:Volume", "digitalocean:index/volume:Volume"

// withDisks returns a shipped setting with disks of 20 GiB.
func (s setting) withDisks(t *testing.T) setting { return s.edit(t, "# disk:", "disk:") }

// ups updates the stack.
func (s *stack) ups(v setting) {
	s.t.Helper()
	if _, _, err := s.run(up, v); err != nil {
		s.t.Fatal(err)
	}
}

// deploys checks which disk the deployment gives to data-2.
func (s *stack) deploys(v setting, want api.Disk) {
	s.t.Helper()
	outputs, err := s.open(v).Outputs(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	values := map[string]any{}
	for name, output := range outputs {
		values[name] = output.Value
	}
	out, err := stacks.DecodeOutputs(values)
	if err != nil {
		s.t.Fatal(err)
	}
	spec, err := stacks.Parse("spec.yaml", []byte(v.spec), s.options.Stack)
	if err != nil {
		s.t.Fatal(err)
	}
	if diff := cmp.Diff(want, spec.Deployment(api.ServiceImages{}, out).Disks["data-2"]); diff != "" {
		s.t.Errorf("the disk of data-2 (-want +got):\n%s", diff)
	}
}

// deletedAfter checks that the disk of data-2 was deleted since the last check, and after its machine.
func (s *stack) deletedAfter(disk, machine string) {
	s.t.Helper()
	calls := s.world.Calls()
	first, second := slices.Index(calls, "delete "+machine+" data-2"), slices.Index(calls, "delete "+disk+" disk-data-2")
	if first < 0 || second < first {
		s.t.Errorf("the machine is deleted as call %d, its disk as %d", first, second)
	}
}

func TestAWSDisks(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").edit(t, "# hostedZone", "hostedZone")
	data := []string{"data-1", "data-2", "data-3"}
	s.ups(v)
	v = v.withDisks(t)
	s.does("up with disks", up, v, slices.Concat(each("create Volume disk-%", data...), []string{"update RolePolicy data: policy"},
		each("create SecurityGroupRule %-20000-29999", "data-instances-from-data", "worker-instances-from-data", "data-instances-from-worker", "data-instances-from-main"),
		each("create SecurityGroupRule %-4789", "data-tunnel-from-data", "worker-tunnel-from-data", "data-tunnel-from-worker"),
		each("create SecurityGroupRule %-volume-backups-from-main-9449", "data", "worker"),
		each("create SecurityGroupRule %", "ec2-from-data", "worker-endpoint-from-data-7010", "worker-shards-from-data-7101-7103",
			"worker-members-from-data-17201-17212", "worker-servers-from-data-30000-31999", "worker-tcp-30000-31999-from-"+clients))...)
	s.knowsNothingElse("aws")
	id := s.ids("Volume")["disk-data-2"]

	s.world.Lose(awsGroup, "data-2")
	s.does("refresh after a loss", refresh, v, "delete Group data-2")
	v = v.edit(t, "20GiB", "30GiB")
	s.does("up with a new machine and larger disks", up, v, append(each("update Volume disk-%: size", data...), "create Group data-2")...)
	s.deploys(v, api.Disk{ID: id, Device: "/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol" + strings.TrimPrefix(id, "vol-"), GiB: 30})

	v = v.edit(t, "10.10.", "10.11.")
	s.ups(v)
	s.deletedAfter(awsVolume, awsGroup)
	s.destroys(v)
	s.deletedAfter(awsVolume, awsGroup)
}

func TestDigitalOceanDisks(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").edit(t, "count: 6", "count: 3", "# hostedZone", "hostedZone")
	data := []string{"data-1", "data-2", "data-3"}
	s.ups(v)
	v = v.withDisks(t)
	s.does("up with disks", up, v, slices.Concat(each("create Volume disk-%", data...), each("update Droplet %: volumeIds[]", data...),
		[]string{"update Firewall data: inboundRules[]", "update Firewall worker: inboundRules[] inboundRules[].sourceTags[]", "update ProjectResources data: resources[]"})...)
	s.knowsNothingElse("digitalocean")
	disks, droplets := s.ids("Volume"), s.ids("Droplet")

	v = v.edit(t, "s-2vcpu-4gb", "s-4vcpu-8gb", "20GiB", "30GiB")
	s.ups(v)
	attached := map[string]string{} // to new droplets
	for _, thing := range s.world.Things() {
		if thing.Type == typeDroplet && thing.ID != droplets[thing.Name] {
			attached["disk-"+thing.Name] = thing.Inputs.Get("volumeIds").AsArray().Get(0).AsString()
		}
	}
	if !maps.Equal(attached, disks) {
		t.Errorf("the new droplets have the disks %v, want %v", attached, disks)
	}
	s.deploys(v, api.Disk{ID: disks["disk-data-2"], Device: "/dev/disk/by-id/scsi-0DO_Volume_devctl-digitalocean-disk-data-2-10-60-0-0-20", GiB: 30})

	s.world.Calls()
	v = v.edit(t, "10.60.0.0/20", "10.21.0.0/20")
	s.ups(v)
	s.deletedAfter(typeVolume, typeDroplet)
	s.destroys(v)
}

func TestDisksWithoutRedis(t *testing.T) {
	size.Long(t, "it creates two stacks")
	t.Parallel()
	for _, s := range []*stack{newStack(t, "aws", map[string]string{awsImage: ami}, amazon), newStack(t, "digitalocean", nil, digitalOcean)} {
		v := shipped(t, s.options.Stack).withDisks(t).edit(t, "shards: 3", "shards: 0")
		s.ups(v)
		if got := s.counts()["Volume"]; got < 3 || got != s.spec(v).Nodes.Data.Count {
			t.Errorf("%s has %d disks", s.options.Stack, got)
		}
	}
}
