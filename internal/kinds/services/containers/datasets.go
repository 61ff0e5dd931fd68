package containers

import (
	"cmp"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// DataSet is a database server, a replicated folder or a plain volume, with the places of its copies.
type DataSet struct {
	Data
	Members   []Member // none while it is being deleted
	Single    bool     // it should have no replica
	Temporary bool     // it is a Redis server that ends by itself
}

// Member is one copy of a DataSet.
type Member struct {
	Node    string
	Primary bool
	InSync  bool // it is the primary, or can take over
}

// DataSets lists all data in volumes. Without units, no replica of a Redis server counts as in sync.
func DataSets(known api.StackFacts, current []api.Assignment, units kind.Units) (all []DataSet) {
	for _, name := range slices.Sorted(maps.Keys(known.Volumes)) {
		node, _ := api.SplitLocation(known.Volumes[name])
		if !known.InDatabase(name) && known.Folders.Named(name).Name == "" {
			members := []Member{{Node: node, InSync: true}}
			all = append(all, DataSet{Kind: Volume, Name: name, Members: members, Single: true})
		}
	}

	all = append(all, lists.Map(known.Folders, folderSet)...)
	all = append(all, lists.Map(known.Postgres, postgresSet)...)
	return append(all, redisSets(known, current, units)...)
}

func folderSet(f api.Folder) DataSet {
	set := DataSet{Kind: Volume, Name: f.Name}
	for _, c := range f.Copies {
		if c.Complete {
			set.Members = append(set.Members, Member{Node: c.Node, InSync: c.Ready()})
		}
	}
	return set
}

func postgresSet(s api.PostgresServer) DataSet {
	set := DataSet{Kind: PostgresServer, Name: s.Name, Single: s.Replicas == 0 && !s.Grows}
	for _, c := range s.Copies {
		if !s.Deleted {
			set.Members = append(set.Members, Member{Node: c.Node, Primary: c.State == api.CopyPrimary, InSync: c.InSync()})
		}
	}
	return set
}

// redisSets relies on the units of replicas, which only become ready when they can take over.
func redisSets(known api.StackFacts, current []api.Assignment, units kind.Units) (all []DataSet) {
	byVolume := map[string]api.Assignment{}
	for _, a := range current {
		if api.IsRedisServer(a.Service) && a.Instance != nil && !a.Once() {
			byVolume[api.CopyVolume(a.Service, a.Instance.Number)] = a
		}
	}

	for _, s := range known.Servers {
		set := DataSet{Kind: RedisServer, Name: s.Name, Single: s.Replicas == 0}
		set.Temporary = s.Environment != "" || s.FromPage()
		for number := 1; number <= s.Copies() && !s.Deleted; number++ {
			volume := api.CopyVolume(s.Service(), number)
			home, _ := api.SplitLocation(known.Volumes[volume])
			a := byVolume[volume]

			m := Member{Node: cmp.Or(a.Node, home), Primary: number == max(1, s.Primary)}
			m.InSync = m.Primary || units[a.Node][a.Unit].Ready()
			if m.Node != "" {
				set.Members = append(set.Members, m)
			}
		}
		all = append(all, set)
	}
	return all
}

// IsPlain reports whether it is a volume without replicas. Other data can move without a change of the spec.
func (set DataSet) IsPlain() bool { return set.Kind == Volume && set.Single }

// IsUsedBy reports whether a service has data in it.
func (set DataSet) IsUsedBy(s api.Service) bool { return set.partUsedBy(s) != "" }

// On reports whether a node has a member.
func (set DataSet) On(node string) bool {
	return slices.ContainsFunc(set.Members, func(m Member) bool { return m.Node == node })
}

// OnlyOn reports whether a node has all members.
func (set DataSet) OnlyOn(node string) bool {
	return set.On(node) && !slices.ContainsFunc(set.Members, func(m Member) bool { return m.Node != node })
}

// InSync returns the nodes with a member that is in sync, sorted.
func (set DataSet) InSync() []string {
	good := lists.Filter(set.Members, func(m Member) bool { return m.InSync })
	return lists.Union(lists.Map(good, func(m Member) string { return m.Node }))
}

// MustLeave reports whether a database has its primary on a node, and a member that could take over. Between two
// primaries, each member counts: the old one may still have to send its last commits.
func (set DataSet) MustLeave(node string) bool {
	primary, leads := lists.Find(set.Members, func(m Member) bool { return m.Primary })
	return set.Kind != Volume && len(set.Members) > 1 && set.On(node) && (!leads || primary.Node == node)
}
