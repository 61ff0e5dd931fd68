package clouds

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/components"
	"devctl/components/digitalocean"
	"devctl/internal/engine"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/test/clouds/account"
	"devctl/test/size"
)

func digitalOcean(_ *testing.T, spec *stacks.Spec, images []string) components.Cloud {
	return digitalocean.New(digitalOceanOptions(spec, images))
}

func digitalOceanOptions(spec *stacks.Spec, images []string) digitalocean.Options {
	return digitalocean.Options{
		Region: spec.DigitalOcean.Region, CIDR: spec.Network.CIDR, Bucket: spec.DigitalOcean.Bucket, Project: spec.DigitalOcean.Project, SSHKeys: spec.SSHKeys,
		ImageURL: spec.DigitalOcean.CoreOS.URL, ImageID: spec.DigitalOcean.CoreOS.ImageID, HostedZone: spec.DigitalOcean.HostedZone,
		Daemon: components.Daemon{Path: "/nowhere/devctld", SHA256: strings.Repeat("0", 64)},
		Images: images, Downloads: spec.SnippetDownloads(),
	}
}

const typeDroplet, typeAddress = "digitalocean:index/droplet:Droplet", "digitalocean:index/reservedIp:ReservedIp"

func TestDigitalOcean(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean")
	mains, data := []string{"main-1", "main-2", "main-3"}, []string{"data-1", "data-2", "data-3", "data-4", "data-5", "data-6"}

	s.createsInTwoGoes(v, typeDroplet, "creating this/these droplet(s) will exceed your droplet limit", map[string]int{
		"CustomImage": 1, "Droplet": 9, "DropletAutoscale": 1, "Firewall": 3, "Project": 1, "ProjectResources": 3, "ReservedIp": 1,
		"SpacesBucket": 1, "SpacesBucketObject": 10, "SpacesKey": 1, "Tag": 3, "Vpc": 1,
	})

	// Other machines look up the name and address of a replaced main node in the bucket. The project shows them too.
	mainMoved := []string{"update ProjectResources main: resources[]", "update SpacesBucketObject mains: content", "update SpacesBucketObject main-addresses: content"}
	dataMoved := []string{"update ProjectResources data: resources[]"}
	configs := each("replace SpacesBucketObject %: content key", "main-config", "worker-config", "data-config")
	outputs, err := s.open(v).Outputs(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if key, _ := outputs["reader"].Value.(map[string]any); !outputs["reader"].Secret || key["id"] == nil || key["secret"] == nil {
		t.Errorf("the key that signs the URLs of images is %+v", outputs["reader"])
	}
	s.plansAll(v,
		change{"nothing", editing(t), nil},
		change{"one more data node", editing(t, "count: 6", "count: 7"), slices.Concat(dataMoved, []string{"create Droplet data-7"})},
		change{"one more worker", editing(t, "min: 2", "min: 3"), []string{"update DropletAutoscale worker: config.targetNumberInstances"}},
		change{"a port of the team's services", publishing, []string{"update Firewall worker: inboundRules[]"}},
	)
	s.plansAll(v,
		change{"machine type of data nodes", editing(t, "s-2vcpu-4gb", "s-4vcpu-8gb"), slices.Concat(dataMoved, each("replace Droplet %: size userData", data...),
			each("replace SpacesBucketObject %: content key", "data-config"))},
		change{"who may connect", editing(t, "203.0.113.0/24", "198.51.100.0/24"), []string{"update Firewall worker: inboundRules[].sourceAddresses[]"}},
	)
	s.plans("release", v.edit(t, release, nextRelease), slices.Concat(mainMoved, dataMoved,
		each("replace Droplet %: image userData", mains...), each("replace Droplet %: image userData", data...), configs,
		[]string{"replace CustomImage coreos: url", "update DropletAutoscale worker: dropletTemplate.image dropletTemplate.userData"})...)

	s.changesImages(v, slices.Concat(mainMoved, each("replace Droplet %: userData", mains...), []string{"replace SpacesBucketObject main-config: content key"})...)
	s.changesPassword(v)

	before := s.ids("Droplet")
	if !s.world.Lose(typeDroplet, "data-2") {
		t.Fatal("there is no data-2")
	}
	s.does("refresh after a loss", refresh, v, "delete Droplet data-2")
	s.does("up after a loss", up, v, slices.Concat(dataMoved, []string{"create Droplet data-2"})...)
	for name, id := range s.ids("Droplet") {
		if (id == before[name]) != (name != "data-2") {
			t.Errorf("droplet %s was %s, is %s", name, before[name], id)
		}
	}

	moved := v.edit(t, "10.60.0.0/20", "10.21.0.0/20")
	want := slices.Concat(dataMoved, each("replace Droplet %: userData vpcUuid", mains...), each("replace Droplet %: userData vpcUuid", data...),
		each("replace SpacesBucketObject %: content key", "mains", "main-addresses", "main-config", "worker-config", "data-config"),
		each("update Firewall %: outboundRules[].destinationAddresses[]", "main", "worker", "data"),
		[]string{
			"replace Vpc network: ipRange name",
			"replace DropletAutoscale worker: dropletTemplate.userData dropletTemplate.vpcUuid",
			"create SpacesBucketObject founders", "delete SpacesBucketObject founders", // it has a new etcd cluster
			"update ProjectResources main: resources[]",
		})
	s.plans("another network", moved, want...)
	s.does("another network", up, moved, want...)
	s.plans("the same network", moved)
	s.rotates(moved, slices.Concat(mainMoved, dataMoved, configs, each("replace Droplet %: userData", slices.Concat(mains, data)...),
		[]string{"update DropletAutoscale worker: dropletTemplate.userData"})...)

	if stay := s.removesTags(api.RoleMain, api.RoleData); stay != 2 || s.counts()["Tag"] != 3 {
		t.Errorf("%d tags of droplets stay, and the account has %v", stay, s.ids("Tag"))
	}

	// A VPC may become its region's default while destroy runs.
	const refusal = "Can not delete default VPCs"
	s.world.Fail("delete", "digitalocean:index/vpc:Vpc", 1, refusal)
	if _, _, err := s.run(destroy, moved); err == nil || strings.Count(err.Error(), refusal) != 1 || strings.Contains(err.Error(), ".go:") {
		t.Errorf("destroy of a default VPC: %v", err)
	}
	if d := cmp.Diff(map[string]int{"Vpc": 1, "Tag": 3}, s.counts()); d != "" { // the engine never deletes tags
		t.Errorf("destroy left (-want +got):\n%s", d)
	}
	s.destroys(moved)
}

// If you name one node, only this node is replaced, although the inputs of all have changed.
func TestDigitalOceanKeepsWhatIsNotNamed(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean")
	if _, _, err := s.run(up, v); err != nil {
		t.Fatal(err)
	}
	replacing := func(names ...string) {
		s.cloud = func(_ *testing.T, spec *stacks.Spec, images []string) components.Cloud {
			o := digitalOceanOptions(spec, images)
			o.Keep = func(node string) bool { return !slices.Contains(names, node) }
			return digitalocean.New(o)
		}
	}
	newer := v.edit(t, release, nextRelease, "s-1vcpu-2gb", "s-2vcpu-2gb").withImage("etcd", "two")
	others := append(each("replace SpacesBucketObject %: content key", "main-config", "worker-config", "data-config"), "replace Bundle etcd: image key",
		"replace CustomImage coreos: url", "update DropletAutoscale worker: dropletTemplate.image dropletTemplate.size dropletTemplate.userData")
	moved := []string{"update ProjectResources main: resources[]", "update SpacesBucketObject mains: content", "update SpacesBucketObject main-addresses: content"}

	before := s.ids("Droplet")
	replacing()
	s.does("up of none", up, newer, others...)
	replacing("main-2")
	s.does("up of main-2 only", up, newer, slices.Concat(moved, []string{"replace Droplet main-2: image size userData"})...)
	for name, id := range s.ids("Droplet") {
		if (id == before[name]) != (name != "main-2") {
			t.Errorf("droplet %s was %s, is %s", name, before[name], id)
		}
	}
	replacing("main-3")
	s.does("up of main-3 only", up, newer, slices.Concat(moved, []string{"replace Droplet main-3: image size userData"})...)
	s.cloud = digitalOcean
	s.plans("what is left", newer, slices.Concat(moved, []string{"replace Droplet main-1: image size userData", "update ProjectResources data: resources[]"},
		each("replace Droplet %: image userData", "data-1", "data-2", "data-3", "data-4", "data-5", "data-6"))...)
}

func TestDestroyLeavesADefaultVPC(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").edit(t, "10.60.0.0/20", account.DefaultRange)
	s.ups(v)

	destroyer := provision.Destroy{Stack: s.options.Stack, Forget: func(string) error { return nil }}
	operate := func(ctx context.Context, op stackstate.Operation, _, _ string) (engine.Summary, error) {
		return op(ctx, func(engine.Event) {})
	}
	left, err := destroyer.Run(t.Context(), s.open(v), s.leftovers(v), operate)
	check(t, err)

	contains(t, fmt.Sprint(left.Undeletable), account.DefaultRange, "doctl vpcs delete "+s.ids("Vpc")["network"])
	if diff := cmp.Diff(map[string]int{"Vpc": 1}, s.counts()); diff != "" {
		t.Errorf("destroy has left (-want +got):\n%s", diff)
	}
}
