package clouds

import (
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/test/size"
)

func TestAWSSparesAndPages(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").withDisks(t)
	s.ups(v)
	v = v.edit(t, "disk: 20GiB", "max: 4\n      disk: 20GiB")
	s.does("up with a spare", up, v, "create NetworkInterface data-4", "create Volume disk-data-4", "create LaunchTemplate data-4",
		"create Group data-4", "update RolePolicy main: policy")
	for _, thing := range s.world.Things() {
		if thing.Type == awsGroup && (thing.Inputs.Get("desiredCapacity").AsNumber() == 0) != (thing.Name == "data-4") {
			t.Errorf("group %s has size %v", thing.Name, thing.Inputs.Get("desiredCapacity"))
		}
	}

	s.world.Change(awsGroup, "data-4", "desiredCapacity", property.New(1.0))
	s.does("refresh while the spare runs", refresh, v, "update Group data-4: ")
	v = v.edit(t, "  devctl:redis:", "  devctl:page: {}\n  devctl:mrRedis: {}\n  devctl:redis:")
	s.does("up with pages, which keeps the spare", up, v,
		each("create SecurityGroupRule %", "main-mr-redis-from-worker-9446", "main-page-from-worker-9444",
			"worker-tcp-8080-from-"+clients, "worker-tcp-5656-from-"+clients)...)
	s.destroys(v)
}
