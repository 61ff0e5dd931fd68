package rediscluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/cluster"
)

// place returns the unit of each member. Those of surplus shards stay as they are, until the status says that they are empty.
func place(d api.Target, current []api.Assignment) []kind.Unit {
	var out []kind.Unit
	p := placement{shards: d.Redis.Shards, copies: 1 + d.Redis.Replicas, pool: kind.Group(d.Regular(d.Nodes), api.RoleData)}
	image := d.Images.Of(d.Redis.Engine)
	for _, m := range p.place(current) {
		unit := cluster.MemberUnit(m.shard, image)
		files, dirs := cluster.Files(d.Redis, m.shard, p.node(m.node), d.Passwords)
		a := api.Assignment{Node: m.node, Unit: unit.Name, Text: unit.Text, Files: files, Dirs: dirs, Shard: m.shard, Service: api.ServiceRedis}
		out = append(out, Gate(d.StackFacts).Apply(kind.Unit{Assignment: a, Image: image, Reason: m.reason}, current))
	}
	return out
}

// Subject is that of the cluster's drops.
var Subject = api.DropCluster.Named("")

// Gate makes the cluster of a closed stack read-only. While its keys are replaced, clients cannot read them either. They may
// reach its members without a proxy.
func Gate(f api.StackFacts) kind.Gate {
	switch {
	case f.IsClosed(api.WholeStack):
		return cluster.ReadOnly.Gate
	case f.IsClosed(Subject):
		return cluster.NoAccess.Gate
	}
	return cluster.FullAccess.Gate
}

// Reserves returns the bytes of memory that a member takes, or 0 for another unit.
func Reserves(d *api.Deployment, a api.Assignment) int64 {
	if a.Shard == 0 {
		return 0
	}
	return d.Redis.MaxMemory
}

// obstacles returns the shards that would lose their data, or have no room for it.
func obstacles(d api.Target, current []api.Assignment) []string {
	holders := map[int][]string{}
	for _, a := range current {
		if a.Shard > 0 {
			holders[a.Shard] = append(holders[a.Shard], a.Node)
		}
	}
	out := append(overflow(d), engineObstacles(d, current)...)
	if have := len(holders); have > 0 && d.Redis.Shards == 0 {
		out = append(out, fmt.Sprintf("the number of Redis shards cannot change from %d to 0: this would delete all keys", have))
	}
	if have := len(holders); have > 0 && d.Redis.Shards != have && d.IsClosed(Subject) {
		out = append(out, "the number of Redis shards cannot change during the restore or import that `devctl status` lists")
	}
	if d.Redis.Shards > 0 && d.Redis.MaxMemory < d.ShardData {
		out = append(out, fmt.Sprintf("a Redis shard uses %d MiB, which does not fit into a maxmemory of %d MiB (delete keys first)", (d.ShardData-1)>>20+1, d.Redis.MaxMemory>>20))
	}
	for _, shard := range slices.Sorted(maps.Keys(holders)) {
		stays := slices.ContainsFunc(holders[shard], func(node string) bool {
			return kind.HasNode(d.Regular(d.Nodes), node)
		})
		if !stays && shard <= d.Redis.Shards { // a surplus shard is emptied before its machines go
			out = append(out, fmt.Sprintf("Redis shard %d would lose all of its members (on %s)", shard, strings.Join(holders[shard], ", ")))
		}
	}
	return out
}

// member is one Redis instance of a shard on a node.
type member struct {
	shard  int
	node   string
	reason string
	fixed  bool // it already exists, or is the first of its shard
}

// placement is the state while placing Redis members.
type placement struct {
	shards  int
	copies  int            // members per shard
	pool    []api.Identity // data nodes, sorted by name
	members []member
}

// place returns the members that should exist, sorted by shard, then node.
func (p *placement) place(current []api.Assignment) []member {
	for _, a := range current {
		if a.Shard >= 1 && a.Shard <= p.shards && p.position(a.Node) >= 0 {
			p.members = append(p.members, member{shard: a.Shard, node: a.Node, fixed: true})
		}
	}
	p.fill()
	p.level()
	p.trim()
	p.useIdle()
	slices.SortFunc(p.members, func(a, b member) int {
		return cmp.Or(cmp.Compare(a.shard, b.shard), cmp.Compare(p.position(a.node), p.position(b.node)))
	})
	return p.members
}

// fill places missing members. It places the first member of each shard around the ring of nodes, to spread the future
// primaries. It places the others in zones that the shard does not use yet.
func (p *placement) fill() {
	if len(p.pool) == 0 {
		return
	}
	for s := 1; s <= p.shards; s++ {
		if len(p.of(s)) == 0 {
			first := member{shard: s, node: p.pool[p.home(s)].Name, reason: fmt.Sprintf("first member of shard %d", s), fixed: true}
			p.members = append(p.members, first)
		}
	}
	for copies := 2; copies <= p.copies; copies++ {
		for s := 1; s <= p.shards; s++ {
			if len(p.of(s)) >= copies {
				continue
			}
			if n, ok := p.best(s); ok {
				p.members = append(p.members, member{shard: s, node: n.Name, reason: fmt.Sprintf("shard %d needs %d members", s, p.copies)})
			}
		}
	}
}

// best returns the node for another member of the shard. It skips nodes that already have one. It prefers a zone
// without a member of the shard, then a node with few members, then the next node in the ring.
func (p *placement) best(shard int) (api.Identity, bool) {
	free := lists.Filter(p.pool, func(n api.Identity) bool { return !p.has(shard, n.Name) })
	if len(free) == 0 {
		return api.Identity{}, false
	}
	return kind.Best(free, func(n api.Identity) []int { return p.score(shard, n) }), true
}

// score ranks a node for a member of the shard. Lower is better.
func (p *placement) score(shard int, n api.Identity) []int {
	distance := (p.position(n.Name) - p.home(shard) + len(p.pool)) % len(p.pool)
	return []int{p.inZone(shard, n.Zone), p.load(n.Name), distance}
}

// level moves new members from full nodes to emptier ones, if zones allow it. Placing one member after the other can
// leave a node empty that a later shard could have used.
func (p *placement) level() {
	for p.levelOnce() {
	}
}

func (p *placement) levelOnce() bool {
	for i, m := range p.members {
		if m.fixed {
			continue
		}
		from := p.node(m.node)
		for _, to := range p.pool {
			if p.has(m.shard, to.Name) || p.load(from.Name)-p.load(to.Name) < 2 {
				continue
			}
			if to.Zone != from.Zone && p.inZone(m.shard, to.Zone) >= p.inZone(m.shard, from.Zone) {
				continue
			}
			p.members[i].node = to.Name
			return true
		}
	}
	return false
}

// trim removes members that no shard needs any more. It keeps the only member on a node: this is the extra replica that
// makes use of the node.
func (p *placement) trim() {
	for s := 1; s <= p.shards; s++ {
		for {
			alone := 0
			worst := -1
			var worstScore []int
			for i, m := range p.members {
				if m.shard != s {
					continue
				}
				n := p.node(m.node)
				if p.load(n.Name) == 1 {
					alone++
					continue
				}
				score := p.score(s, n)
				if worst < 0 || slices.Compare(score, worstScore) > 0 {
					worst = i
					worstScore = score
				}
			}
			if worst < 0 || len(p.of(s))-alone <= p.copies {
				break
			}
			p.members = slices.Delete(p.members, worst, worst+1)
		}
	}
}

// useIdle gives every empty node an extra replica. It chooses the shard with the fewest members, preferably one without
// a member in the node's zone.
func (p *placement) useIdle() {
	for _, n := range p.pool {
		if p.load(n.Name) > 0 || p.shards == 0 {
			continue
		}
		shard := 0
		var shardScore []int
		for s := 1; s <= p.shards; s++ {
			score := []int{min(p.inZone(s, n.Zone), 1), len(p.of(s))}
			if shard == 0 || slices.Compare(score, shardScore) < 0 {
				shard = s
				shardScore = score
			}
		}
		reason := fmt.Sprintf("an extra replica of shard %d, for a node that would be idle", shard)
		p.members = append(p.members, member{shard: shard, node: n.Name, reason: reason})
	}
}

// home returns the position of the node for the shard's first member.
func (p *placement) home(shard int) int { return (shard - 1) % len(p.pool) }

func (p *placement) of(shard int) []member {
	return slices.DeleteFunc(slices.Clone(p.members), func(m member) bool { return m.shard != shard })
}

func (p *placement) has(shard int, node string) bool {
	return slices.ContainsFunc(p.members, func(m member) bool { return m.shard == shard && m.node == node })
}

// position returns where a node is in the pool, or -1.
func (p *placement) position(node string) int {
	return slices.IndexFunc(p.pool, func(n api.Identity) bool { return n.Name == node })
}

func (p *placement) node(name string) api.Identity { return p.pool[p.position(name)] }

func (p *placement) inZone(shard int, zone string) int {
	return lists.Count(p.members, func(m member) bool { return m.shard == shard && p.node(m.node).Zone == zone })
}

func (p *placement) load(node string) int {
	return lists.Count(p.members, func(m member) bool { return m.node == node })
}
