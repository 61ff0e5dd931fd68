package kinds

import (
	"strconv"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

// LastCopies names the data that should have replicas, and has only one good copy left.
func LastCopies(s kind.State, facts api.StackFacts, st api.Status) (out api.Conditions) {
	add := func(about api.About, name, title string) {
		c := api.CodeNoReplica.Of(name, "%s has no replica in sync", title)
		c.About = about
		out = append(out, c)
	}

	for _, server := range st.Postgres {
		if server.Replicas > 0 && !server.Deleted && lists.Count(server.Copies, api.PostgresCopy.InSync) == 1 {
			add(api.AboutPostgres, server.Name, "PostgreSQL server "+server.Name)
		}
	}
	for _, f := range st.Folders {
		if len(f.Copies) > 1 && lists.Count(f.Copies, func(c api.CopyStatus) bool { return c.Responds && c.Complete }) == 1 {
			add(api.AboutVolume, f.Name, "volume "+f.Name)
		}
	}
	for _, set := range containers.DataSets(facts, s.Assignments, s.Units) {
		if set.Kind == containers.RedisServer && !set.Single && !set.Temporary && len(set.InSync()) == 1 {
			add(api.AboutRedis, set.Name, set.String())
		}
	}

	for i, shard := range st.Redis.Shards {
		inSync := lists.Count(shard.Replicas, func(r api.ShardMember) bool { return r.InSync })
		if inSync == 0 && shard.Primary.InSync && shard.Slots != "" && s.Deployment.Redis.Replicas > 0 {
			number := strconv.Itoa(i + 1)
			add(api.AboutRedis, "", "shard "+number+" of the Redis Cluster")
			out[len(out)-1].Part = number
		}
	}
	return out
}
