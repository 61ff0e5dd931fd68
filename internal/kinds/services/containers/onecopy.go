package containers

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

func status(v kind.View) kind.Status { return kind.Status{Rows: singleCopies(v)} }

// singleCopies returns a row for all data that a stack of several working main nodes would lose with one of them.
func singleCopies(v kind.View) []api.KindStatus {
	if !v.Deployment.MainsWork() || len(v.Deployment.Nodes) == 1 {
		return nil
	}
	d := kind.Complete(v.Deployment, v.Values)
	return slices.Concat(singleVolumes(d, v.Assignments), singlePostgres(d), singleRedis(d, v))
}

// oneCopy returns the row of some data. next says what would give it a replica, or is api.UntilCopied.
func oneCopy(what, node, next string) api.KindStatus {
	return api.KindStatus{Name: api.OneCopyRow, Text: what + " is on " + node + ", " + next, Waits: next == api.UntilCopied}
}

func singleVolumes(d api.Deployment, current []api.Assignment) (out []api.KindStatus) {
	const replicate = "unless it has a database, give it `x-devctl: {replicated: true}`"
	var texts []string
	for _, a := range current {
		if s := d.Service(a.Service); s == nil || s.OfEnvironment != "" || a.Instance == nil {
			continue
		}
		for _, volume := range a.Instance.Volumes {
			texts = append(texts, fmt.Sprintf("volume %s of %s is on %s; %s", volume, a.Service, a.Node, replicate))
		}
	}

	for _, text := range lists.Union(texts) {
		out = append(out, api.KindStatus{Name: api.OneCopyRow, Text: text})
	}
	return out
}

func singlePostgres(d api.Deployment) (out []api.KindStatus) {
	for _, s := range d.Postgres {
		complete := lists.Filter(s.Copies, api.PostgresCopy.InSync)
		if s.Deleted || len(complete) != 1 {
			continue
		}
		next := api.UntilCopied
		if s.Replicas == 0 && !s.Grows {
			next = fmt.Sprintf("until you run `devctl postgres update %s --replicas 2`", s.Name)
		}
		out = append(out, oneCopy("PostgreSQL server "+s.Name, complete[0].Node, next))
	}
	return out
}

// singleRedis relies on the units of replicas, which only become ready when they can take over.
func singleRedis(d api.Deployment, v kind.View) (out []api.KindStatus) {
	members := map[string][]api.Assignment{} // by service
	for _, a := range v.Assignments {
		if api.IsRedisServer(a.Service) && a.Instance != nil && !a.Once() {
			members[a.Service] = append(members[a.Service], a)
		}
	}
	for _, s := range d.Servers {
		var nodes []string
		for _, a := range members[s.Service()] {
			complete := a.Instance.Number == max(1, s.Primary) || v.Units[a.Node][a.Unit].Ready()
			if complete && !slices.Contains(nodes, a.Node) {
				nodes = append(nodes, a.Node)
			}
		}
		temporary := s.Deleted || s.Environment != "" || s.FromPage()
		if temporary || len(nodes) != 1 {
			continue
		}
		next := api.UntilCopied
		if s.Replicas == 0 {
			next = fmt.Sprintf("until you run `devctl redis update %s --replicas 1`", s.Name)
		}
		out = append(out, oneCopy("Redis server "+s.Name, nodes[0], next))
	}
	return out
}
