package postgreshost

import (
	"fmt"
	"slices"

	"devctl/api"
	"devctl/internal/postgres"
)

// obstacles returns why a service cannot get its database, or why a server would lose its nodes or its data.
func obstacles(d api.Target, _ []api.Assignment) (out []string) {
	named := withDatabases(slices.Clone(d.Postgres), d.Services)
	for _, service := range d.Services {
		if why := withoutDatabase(d, named, service); why != "" {
			out = append(out, service.Name+" cannot get its database: "+why)
		}
	}
	for _, service := range d.Services {
		for _, port := range service.Ports {
			if On(d.Deployment) && port.Published >= api.FirstPostgresPort && port.Published <= postgres.LastPort {
				out = append(out, fmt.Sprintf("%s publishes port %d, which PostgreSQL uses (choose another one)", service.Name, port.Published))
			}
		}
	}
	for _, s := range d.Postgres {
		if why := unfit(d, s); why != "" && !s.Deleted {
			out = append(out, "PostgreSQL server "+s.Name+" "+why)
		}
	}
	return out
}

func withoutDatabase(d api.Target, servers []api.PostgresServer, service api.Service) string {
	name, _ := api.SplitPostgres(service.Postgres)
	switch err := api.CheckPostgres(service.Postgres); {
	case service.Postgres == "":
	case err != nil:
		return err.Error()
	case !On(d.Deployment) && d.Apps.Of(service.Name) != "":
		return "the nodes have no PostgreSQL (the stack's owner must have `" + Setting + ": {}` in the spec, and run `devctl up`)"
	case !On(d.Deployment):
		return "the nodes have no PostgreSQL yet (an admin must run `devctl up`)"
	case len(Hosts(d.Deployment)) == 0:
		return "the stack has no disks (devctl:nodes.data.disk)"
	case !slices.ContainsFunc(servers, func(s api.PostgresServer) bool { return s.Name == name }):
		return fmt.Sprintf("a stack has at most %d PostgreSQL servers (SERVER/DATABASE uses one of them)", api.MaxPostgresServers)
	}
	return ""
}

func unfit(d api.Target, s api.PostgresServer) string {
	for _, user := range d.Services {
		if slices.ContainsFunc(user.Stored(), func(v api.Volume) bool { return s.Owns(v.Name) }) {
			return "has a volume that service " + user.Name + " would mount"
		}
	}
	switch rest, hosts := staying(d, s), len(Hosts(d.Deployment)); {
	case !On(d.Deployment):
		return fmt.Sprintf("would stop, because no service names a database (add `%s: {}` to the spec; after that, `devctl postgres delete %s` can delete it)", Setting, s.Name)
	case s.Version != postgres.Version:
		return fmt.Sprintf("has data of version %d, and this devctl runs version %d (use the devctl that created it to dump its data)", s.Version, postgres.Version)
	case len(rest) == len(s.Copies):
	case s.Founder == 0 && !slices.ContainsFunc(rest, api.PostgresCopy.InSync):
		return fmt.Sprintf("would keep no member that is in sync (`devctl postgres update %s --replicas N` adds members)", s.Name)
	case !s.Grows && hosts <= s.Replicas:
		return fmt.Sprintf("needs %d %ss (run `devctl postgres update %s --replicas %d` first)", 1+s.Replicas, d.VolumeHost(), s.Name, max(0, hosts-1))
	}
	return ""
}
