package postgreshost

import (
	"context"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

func metrics(_ kind.State, st api.Status, to metric.Subject) {
	for _, server := range st.Postgres {
		if server.Deleted || server.Founder > 0 { // it has no data
			continue
		}
		inSync := lists.Count(server.Copies, func(c api.PostgresCopy) bool { return c.State == api.CopyReplica })
		_, up := server.Primary()
		of := kind.Of(to, "postgres", server.Name)
		kind.AddPrimary(of, up)
		kind.AddReplicas(of, inSync, server.Replicas)
		if backups := st.BackupsOfPostgres(server.Name); !backups.Off {
			latest, _ := backups.Latest()
			kind.AddBackup(of, latest.Until, 0, backups.Problem)
		}
	}
}

func measure(ctx context.Context, n kind.Node, a api.Assignment, to metric.Subject) error {
	if part(a) == 0 || a.Instance == nil {
		return nil
	}
	server := strings.TrimSuffix(a.Service, api.PostgresServer{}.Service())
	return postgres.Measure(ctx, a.Unit, n.Address, a.Instance.Ports[clientPort], to.With("server", server))
}
