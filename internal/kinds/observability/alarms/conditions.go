package alarms

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
)

const (
	maxConditions = 500 // in the metrics
	maxNext       = 250 // bytes
)

// cause is a condition with the labels that rules choose from. All but the message stay the same while it lasts.
type cause struct {
	code       api.Code
	kind, name string // as in the metrics of data, backups and certificates
	service    string
	server     string
	node, unit string
	app        string
}

// addConditions adds the conditions that raise alarms, with their messages. Notes and work in progress raise none.
func addConditions(d api.Target, st api.Status, to metric.Subject) {
	temporary := temporaryServices(d, st)
	for service, server := range temporary {
		const help = "A service of an environment, or a visitor's Redis server."
		to.With("service", service).With("server", server).Add("devctl_service_temporary", help, 1)
	}

	added := map[cause]bool{}
	for _, c := range st.Conditions.At(api.SeverityDown, api.SeverityDegraded) {
		one := causeOf(d, st, c)
		if _, unwatched := temporary[one.service]; unwatched || isCovered(c.Code) || awaitsNodes(st, c) || len(added) == maxConditions {
			continue
		}

		apps := appsOf(d, st, c, one)
		if one.app = strings.Join(apps, ","); added[one] {
			continue
		}
		added[one] = true

		of := kind.Of(to, one.kind, one.name).With("code", string(one.code)).With("service", one.service).With("server", one.server)
		of = of.With("node", one.node).With("unit", one.unit).With("app", one.app).With(labelMessage, message(c, apps))
		of.Add("devctl_condition_info", "A condition that raises an alarm if it lasts.", 1)
	}
}

// awaitsNodes reports whether a backup only lacks the parts of nodes that are away, as during a roll. The next one is due when they return.
func awaitsNodes(st api.Status, c api.Condition) bool {
	return c.Code == api.CodeBackupIncomplete && len(st.Backups.Missing()) > 0 &&
		!slices.ContainsFunc(st.Backups.Missing(), func(p api.MissingPart) bool { return !p.Away })
}

// temporaryServices returns the services that the team need not hear about. The value is the name of a Redis server, or empty.
func temporaryServices(d api.Target, st api.Status) map[string]string {
	out := map[string]string{}
	for _, s := range st.Services {
		if s.Environment != "" {
			out[s.Name] = ""
		}
	}
	for _, s := range d.Servers {
		if s.FromPage() || s.Environment != "" {
			out[s.Service()] = s.Name
		}
	}
	return out
}

// causeOf names the subject of a condition as the other metrics do, so that a rule can combine them.
func causeOf(d api.Target, st api.Status, c api.Condition) cause {
	if c.About == api.AboutService { // it may be a member of a database
		for _, s := range d.Servers {
			if s.Service() == c.Subject {
				c.About, c.Subject = api.AboutRedis, s.Name
			}
		}
		for _, s := range st.Postgres {
			if s.Service() == c.Subject {
				c.About, c.Subject = api.AboutPostgres, s.Name
			}
		}
	}

	one := cause{code: c.Code, kind: string(c.About), name: c.Subject}
	switch {
	case c.About == api.AboutService:
		return cause{code: c.Code, service: c.Subject}
	case c.About == api.AboutNode:
		return cause{code: c.Code, node: c.Subject, unit: c.Unit}
	case c.About == api.AboutRedis && c.Subject == "":
		one.kind = "redis-cluster"
	case c.About == api.AboutRedis:
		one.server, one.service = c.Subject, api.RedisServer{Name: c.Subject}.Service()
	case c.Code == api.CodeVolumeBehind:
		one.kind = "folder"
	}
	return one
}

// appsOf returns the apps that own the subject of a condition, or whose services use it.
func appsOf(d api.Target, st api.Status, c api.Condition, one cause) []string {
	subjects := []api.MissingPart{{Kind: one.kind, Name: one.name}}
	if c.Code == api.CodeBackupIncomplete {
		subjects = st.Backups.Missing()
	}

	apps := []string{c.App}
	for _, s := range st.Services {
		service := d.Service(s.Name)
		if service != nil && slices.ContainsFunc(subjects, func(p api.MissingPart) bool { return uses(*service, p.Kind, p.Name) }) {
			apps = append(apps, s.App)
		}
	}
	return lists.Without(lists.Union(apps), []string{""})
}

func uses(s api.Service, kind, name string) bool {
	switch api.About(kind) {
	case api.AboutPostgres:
		server, _ := api.SplitPostgres(s.Postgres)
		return server == name
	case api.AboutRedis:
		return s.Server == name
	case api.AboutVolume, "folder":
		return slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return v.Name == name })
	}
	return false
}

// message returns the text of a condition's alarm. A long one keeps its next step.
func message(c api.Condition, apps []string) string {
	if len(apps) > 0 {
		c.Message = "app " + strings.Join(apps, ", app ") + ": " + c.Message
	}
	c.Message, c.Next = oneLine(c.Message), shortLine(c.Next, maxNext)
	if c.Next == "" {
		c.Next = "see what it affects: devctl status"
	}
	return c.String()
}
