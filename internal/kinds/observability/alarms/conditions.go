package alarms

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

const (
	maxConditions = 500 // in the metrics
	maxNext       = 800 // bytes
)

// The values of the label kind that are not an api.About.
const (
	kindCluster = "redis-cluster"
	kindFolder  = "folder"
)

// subject has the labels that rules choose from. They stay the same while a condition lasts.
type subject struct {
	code       api.Code
	kind, name string // as in the metrics of data, backups and certificates
	service    string
	server     string
	node, unit string
	disk       string
	reason     string
	app        string
	many       bool // it stands for all subjects with its code
}

// finding is a condition that raises an alarm if it lasts.
type finding struct {
	api.Condition
	of   subject
	held bool // it starts no alarm, and ends none
}

// survey is what the alarms of conditions follow from.
type survey struct {
	state  kind.State
	target api.Target
	status api.Status
	record Record
}

// addTo adds the findings with their messages, and which of them are held back.
func (v survey) addTo(to metric.Subject) {
	for service, server := range v.temporaryServices() {
		const help = "A service of an environment, or a visitor's Redis server."
		to.With("service", service).With("server", server).Add("devctl_service_temporary", help, 1)
	}

	const heldHelp = "Whether planned work or another alarm holds back the alarm of a condition, or those of a service."
	all := v.findings()
	for _, s := range v.status.Services {
		to.With("service", s.Name).AddBool("devctl_condition_held", heldHelp, v.isDown(s.Name, all))
	}

	all = v.folded(v.explained(all))
	rank := func(f finding) int { return kind.Bit(f.held) - kind.Bit(f.of.many) }
	slices.SortStableFunc(all, func(a, b finding) int { return rank(a) - rank(b) })
	added := map[subject]bool{}
	for _, f := range all {
		if !added[f.of] && len(added) < maxConditions {
			added[f.of] = true
			of := v.labels(f.of, to)
			of.With(labelMessage, f.text()).Add("devctl_condition_info", "A condition that raises an alarm if it lasts.", 1)
			of.AddBool("devctl_condition_held", heldHelp, f.held)
		}
	}
}

func (v survey) labels(s subject, to metric.Subject) metric.Subject {
	of := kind.Of(to, s.kind, s.name).With("code", string(s.code))
	of = of.With("service", s.service).With("server", s.server).With("node", s.node).With("unit", s.unit)
	of = of.With("disk", s.disk).With("reason", s.reason).With("app", s.app)
	switch {
	case s.many:
		return of.With(labelSubjects, "many")
	case s.code == api.CodeNodeMissing:
		n := v.record.Nodes[s.node]
		return of.With("role", string(n.Role)).With("zone", n.Zone).With("address", n.Address)
	}
	return of
}

// findings returns the conditions that have an alarm. Those of temporary services have none.
func (v survey) findings() (out []finding) {
	temporary := v.temporaryServices()
	for _, c := range slices.Concat(v.status.Conditions, v.briefOutages()) {
		lowered := !c.Severity.IsProblem() && c.Severity != c.Code.Meaning().Severity
		if c.Code.Alarm().Rule.Name == "" || lowered {
			continue
		}

		of := v.subjectOf(c)
		if _, unwatched := temporary[of.service]; unwatched {
			continue
		}
		of.app = strings.Join(v.appsOf(c, of), ",")
		for _, one := range v.byShard(of) {
			out = append(out, finding{Condition: c, of: one})
		}
	}
	return append(out, v.hiddenLoops()...)
}

// hiddenLoops returns the failing loops that the status does not list, because it knows a cause. Their alarms must not end.
func (v survey) hiddenLoops() (out []finding) {
	for _, n := range v.state.Nodes {
		for _, c := range lists.Without(n.LoopConditions(), v.status.Conditions) {
			out = append(out, finding{Condition: c, of: v.subjectOf(c), held: true})
		}
	}
	return out
}

// briefOutages returns the lost nodes that the status does not list, because they are back, or never return.
func (v survey) briefOutages() (out api.Conditions) {
	for _, n := range v.record.outages() {
		if _, listed := v.status.Conditions.Find(n.Name, api.CodeNodeMissing); !listed {
			out = append(out, api.CodeNodeMissing.Of(n.Name, "%s went down", n.Name))
		}
	}
	return out
}

// byShard returns a subject for each shard without a primary, if the Redis Cluster is down.
func (v survey) byShard(whole subject) (out []subject) {
	for i, shard := range v.status.Redis.Shards {
		if one := whole; whole.code == api.CodeClusterDown && !shard.Primary.InSync {
			one.name = strconv.Itoa(i + 1)
			out = append(out, one)
		}
	}
	if len(out) == 0 {
		return []subject{whole}
	}
	return out
}

// temporaryServices returns the services that the team need not hear about. The value is the name of a Redis server, or empty.
func (v survey) temporaryServices() map[string]string {
	out := map[string]string{}
	for _, s := range v.status.Services {
		if s.Environment != "" {
			out[s.Name] = ""
		}
	}
	for _, s := range v.target.Servers {
		if s.FromPage() || s.Environment != "" {
			out[s.Service()] = s.Name
		}
	}
	return out
}

// subjectOf names the subject of a condition as the other metrics do.
func (v survey) subjectOf(c api.Condition) subject {
	if c.About == api.AboutService { // it may be a member of a database
		for _, s := range v.target.Servers {
			if s.Service() == c.Subject {
				c.About, c.Subject = api.AboutRedis, s.Name
			}
		}
		for _, s := range v.status.Postgres {
			if s.Service() == c.Subject {
				c.About, c.Subject = api.AboutPostgres, s.Name
			}
		}
	}

	one := subject{code: c.Code, kind: string(c.About), name: c.Subject}
	switch {
	case c.Code == api.CodeDiskFull:
		return subject{code: c.Code, node: c.Subject, disk: c.Part}
	case c.Code == api.CodeLogsBehind, c.Code == api.CodeLogsLost:
		return subject{code: c.Code, node: c.Node}
	case c.About == api.AboutService:
		return subject{code: c.Code, service: c.Subject}
	case c.About == api.AboutNode:
		return subject{code: c.Code, node: c.Subject, unit: c.Unit}
	case c.About == api.AboutRedis && c.Subject == "":
		one.kind, one.name = kindCluster, c.Part
	case c.About == api.AboutRedis:
		one.server, one.service = c.Subject, api.RedisServer{Name: c.Subject}.Service()
	case c.About == api.AboutVolume && (c.Code == api.CodeVolumeBehind || c.Code == api.CodeNoReplica):
		one.kind = kindFolder
	case c.Code == api.CodeSnapshotFailed:
		one.kind = "etcd"
	case c.Code == api.CodeUpdatesOverdue:
		one.reason = c.Part
	}
	return one
}

// appsOf returns the apps that own the subject of a condition, or whose services use it.
func (v survey) appsOf(c api.Condition, of subject) []string {
	parts := []api.MissingPart{{Kind: of.kind, Name: of.name}}
	if c.Code == api.CodeBackupIncomplete {
		parts = v.status.Backups.Missing()
	}

	apps := []string{c.App}
	for _, s := range v.status.Services {
		if s.App != "" && slices.ContainsFunc(parts, func(p api.MissingPart) bool { return v.uses(s.Name, p.Kind, p.Name) }) {
			apps = append(apps, s.App)
		}
	}
	return lists.Without(lists.Union(apps), []string{""})
}

// uses reports whether a service has data in a database or volume.
func (v survey) uses(service, kind, name string) bool {
	if name == "" {
		return false
	}
	s := v.target.Service(service)
	if s == nil {
		return false
	}

	switch api.About(kind) {
	case api.AboutPostgres:
		server, _ := api.SplitPostgres(s.Postgres)
		return server == name
	case api.AboutRedis:
		return s.Server == name
	case api.AboutVolume, kindFolder:
		return slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return v.Name == name })
	}
	return false
}

// text returns the summary of the alarm. A long one keeps its next step.
func (f finding) text() string {
	c := f.Condition
	if f.of.app != "" {
		c.Message = "app " + strings.ReplaceAll(f.of.app, ",", ", app ") + ": " + c.Message
	}
	c.Message = shortLine(c.Message, maxMessage)
	c.Next = cmp.Or(shortLine(c.Next, maxNext), "see what it affects: devctl status")
	return c.String()
}
