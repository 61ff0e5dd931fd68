package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// TestManualExamples runs the manual's clients while their primary goes silent for good.
func TestManualExamples(t *testing.T) {
	size.Long(t, "four clients wait for their timeouts")
	t.Parallel()
	c, status := formed(t, defaultSpec)
	owners, err := Owners(t.Context(), []string{c.members[0].Address}, adminCreds)
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(status.Shards, func(s api.ShardStatus) bool {
		return owners[s.Primary.Address](redis.SlotOf([]byte(program.ExampleKey)))
	})
	primary := c.servers[status.Shards[at].Primary.Address]
	replica := c.servers[status.Shards[at].Replicas[0].Address]
	entry := status.Shards[(at+1)%len(status.Shards)].Primary.Address // the endpoint leads to any primary

	examples := program.StartExamples(t, fmt.Sprintf("redis://%s:%s@%s", appCreds.User, appCreds.Password, entry))
	for _, e := range examples {
		e.Await(t)
	}

	c.copied()
	program.Silence(t, primary.process, primary.address)
	poll.Until(t, "the replica is elected", func() error {
		if now, err := replica.monitor(); now.Role != "primary" {
			return fmt.Errorf("it is not: %v", err)
		}
		return nil
	})
	for _, e := range examples {
		t.Logf("%s paused for %v", e.Name, e.Await(t).Round(100*time.Millisecond))
	}
}
