package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// PartKind is a sort of data in a backup. Metrics have it as their label "kind".
type PartKind string

// The kinds of parts.
const (
	ClusterPart  PartKind = "redis-cluster"
	ServerPart   PartKind = "redis"
	ArchivePart  PartKind = "archive"
	PostgresPart PartKind = "postgres"
	VolumePart   PartKind = "volume"
)

// Continuous reports whether such data is archived all the time, next to the backups. A backup only names a moment.
func (k PartKind) Continuous() bool { return k == PostgresPart }

// Part is data that a backup has either completely or not at all.
type Part struct {
	Kind PartKind
	Name string // empty for the cluster
}

// Cluster is the part with all shards.
var Cluster = Part{Kind: ClusterPart}

// Named returns the part of this kind with a name.
func (k PartKind) Named(name string) Part { return Part{k, name} }

// Subject returns the part as drops name it.
func (p Part) Subject() api.DropSubject { return api.DropKind(p.Kind).Named(p.Name) }

// PartOf is the reverse of Subject.
func PartOf(subject api.DropSubject) Part { return PartKind(subject.Kind).Named(subject.Name) }

func (p Part) String() string {
	switch p.Kind {
	case ClusterPart:
		return "Redis Cluster"
	case ServerPart:
		return "Redis server " + p.Name
	case ArchivePart:
		return p.Name
	}
	return p.missingKey()
}

// JoinParts lists parts in one line.
func JoinParts(parts []Part) string {
	names := lists.Map(parts, Part.String)
	return strings.Join(names, ", ")
}

// The keys of Info.Missing start with these. Those of servers have no prefix, as had archives before version 0.3.
const (
	MissingCluster  = "keys of the cluster"
	MissingArchive  = "archive "
	MissingPostgres = "PostgreSQL server "
	MissingVolume   = "volume "
)

var missingPrefixes = map[PartKind]string{
	ClusterPart: MissingCluster, ArchivePart: MissingArchive, PostgresPart: MissingPostgres, VolumePart: MissingVolume,
}

func (p Part) missingKey() string { return missingPrefixes[p.Kind] + p.Name }

func parseMissingKey(key string) Part {
	for kind, prefix := range missingPrefixes {
		if name, found := strings.CutPrefix(key, prefix); found {
			return kind.Named(name)
		}
	}
	return ServerPart.Named(key)
}

// Parts returns what a backup has, in the order of its files.
func (i Info) Parts() (out []Part) {
	if len(i.Shards) > 0 {
		out = append(out, Cluster)
	}
	for _, s := range i.Servers {
		out = append(out, ServerPart.Named(s.Name))
	}
	for _, a := range i.Archives {
		out = append(out, ArchivePart.Named(a.Name))
	}
	for _, p := range i.Postgres {
		out = append(out, PostgresPart.Named(p.Server))
	}
	for _, v := range i.Volumes {
		out = append(out, VolumePart.Named(v.Name))
	}
	return out
}

// FilesOf returns the numbers of a part's files. A PostgreSQL server has none: its data is next to the backups.
func (i Info) FilesOf(p Part) (numbers []int) {
	number := -1
	switch p.Kind {
	case ClusterPart:
		for shard := range i.Shards {
			numbers = append(numbers, shard)
		}
	case ServerPart:
		_, number = i.Server(p.Name)
	case ArchivePart:
		number = i.Archive(p.Name)
	case VolumePart:
		_, number = i.Volume(p.Name)
	}
	if number >= 0 {
		return []int{number}
	}
	return numbers
}

// HasData reports whether a backup has a part that is not empty.
func (i Info) HasData(p Part) bool {
	switch p.Kind {
	case ClusterPart:
		return i.Cluster().Keys() > 0 || i.WhyUnchecked(p) != ""
	case ServerPart:
		server, _ := i.Server(p.Name)
		return server.Keys > 0 || server.Unchecked != ""
	case ArchivePart:
		return slices.ContainsFunc(i.Archives, func(a Archive) bool { return a.Name == p.Name && !a.Empty })
	}
	return slices.Contains(i.Parts(), p)
}

// KeyOf returns the ID of the key that a part needs, or "".
func (i Info) KeyOf(p Part) string {
	if p.Kind == VolumePart {
		v, _ := i.Volume(p.Name)
		return v.KeyID
	}
	for _, point := range i.Postgres {
		if p == PostgresPart.Named(point.Server) {
			return point.KeyID
		}
	}
	if files := i.FilesOf(p); len(files) > 0 {
		return i.Files()[files[0]].EncryptedWith
	}
	return ""
}

// maxSummaryParts keeps the list of backups small, which is one value in etcd.
const maxSummaryParts = 20

// Summary describes the backup for the status of the stack.
func (i Info) Summary() *api.Backup {
	files := i.Files()
	var parts []api.BackupPart
	for _, p := range i.Parts() {
		part := api.BackupPart{Name: p.String()}
		for _, number := range i.FilesOf(p) {
			part.Size += files[number].Size
		}
		parts = append(parts, part)
	}
	slices.SortStableFunc(parts, func(a, b api.BackupPart) int { return cmp.Compare(b.Size, a.Size) })
	listed := min(len(parts), maxSummaryParts)

	return &api.Backup{
		Name: i.Name, Time: i.Time, Keys: i.Keys(), Size: i.Size(),
		Volumes: len(i.Volumes), Postgres: len(i.Postgres), Missing: len(i.Missing),
		Parts: parts[:listed], MoreParts: len(parts) - listed,
	}
}

// ReportTo notes in a task what it has saved.
func (i Info) ReportTo(task *api.BackupTask) {
	task.Keys, task.Volumes, task.Postgres, task.Missing = i.Keys(), len(i.Volumes), len(i.Postgres), i.Lacks()
	task.Unchecked = i.Unchecked()
	task.OldDumps = i.OldDumpsWarning()
}

// Empty reports whether no part has data.
func (i Info) Empty() bool { return !slices.ContainsFunc(i.Parts(), i.HasData) }

// Miss notes why the part with this key could not be copied.
func (i *Info) Miss(key string, why error) {
	if i.Missing == nil {
		i.Missing = map[string]string{}
	}
	i.Missing[key] = why.Error()
}

// MissPart notes why a part could not be copied.
func (i *Info) MissPart(p Part, why error) { i.Miss(p.missingKey(), why) }

// NotMissing returns the description without its notes about parts that come from elsewhere.
func (i Info) NotMissing(parts []Part) Info {
	i.Missing = maps.Clone(i.Missing)
	for _, p := range parts {
		delete(i.Missing, p.missingKey())
	}
	return i
}

// WhyMissing returns why a part could not be copied, or "".
func (i Info) WhyMissing(p Part) string { return i.Missing[p.missingKey()] }

// MissingParts returns the parts that the stack had, but that could not be copied.
func (i Info) MissingParts() (out []Part) {
	for key := range i.Missing {
		out = append(out, parseMissingKey(key))
	}
	slices.SortFunc(out, func(a, b Part) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return out
}

// LacksCluster reports whether the stack had a Redis Cluster that could not be copied.
func (i Info) LacksCluster() bool { return i.WhyMissing(Cluster) != "" }

// maxNamed limits the parts that one line names. A lost node may have had hundreds of servers.
const maxNamed = 8

// Lacks describes the missing parts in one line. It returns "" if there are none.
func (i Info) Lacks() string {
	parts := i.MissingParts()
	if len(parts) == 0 {
		return ""
	}
	named := parts[:min(len(parts), maxNamed)]
	var texts []string
	for n, p := range named {
		text := "the " + p.String()
		if n+1 == len(named) || i.WhyMissing(named[n+1]) != i.WhyMissing(p) {
			text += " (" + i.WhyMissing(p) + ")"
		}
		texts = append(texts, text)
	}
	if more := len(parts) - len(named); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("backup %s lacks %s", i.Name, strings.Join(texts, ", "))
}
