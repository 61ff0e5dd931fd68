package kinds

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/robfig/cron/v3"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/kinds/observability/alarms"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/kinds/web/balancer"
)

// The controllers ask these questions, so that they need not know which kind answers.

// IsServiceSecret reports whether users may set a secret of this name for their services.
func IsServiceSecret(name string) bool { return containers.SecretName.MatchString(name) }

// IsVolumeName reports whether a volume may have this name.
func IsVolumeName(name string) bool { return containers.VolumeName.MatchString(name) }

// Times returns when a task with this trigger runs. It fails for one without a valid schedule.
func Times(t api.Trigger) (cron.Schedule, error) {
	return containers.ParseSchedule(t.Schedule, t.TimeZone)
}

// CheckCounts refuses too many instances or ports. old is nil for a new stack.
func CheckCounts(old *api.Deployment, d api.Deployment) error { return containers.CheckCounts(old, d) }

// AsAssigned returns a service as one of its units runs it.
func AsAssigned(s api.Service, a api.Assignment) api.Service { return containers.AsAssigned(s, a) }

// Placement returns what the load balancers must know about other nodes. addresses are by node.
func Placement(sorted []api.Assignment, addresses map[string]string) api.Placement {
	return balancer.Placement(sorted, addresses)
}

// NextCalls returns the calls after what the values show, and the runs for them. waiting runs have not ended yet.
func NextCalls(old []kind.TaskCall, d api.Deployment, v kind.Values, waiting int, now time.Time) ([]kind.TaskCall, []api.Run) {
	return alarms.NextCalls(old, d, alarms.Key.In(v).Firing, waiting, now)
}

// Replicated reports whether a volume has replicas on other nodes, or is about to get them.
func Replicated(d api.Target, volume string) bool {
	return d.Folders.Named(volume).Name != "" || slices.Contains(api.FolderNames(d.OwnServices()...), volume)
}

// CheckMove refuses to move volumes whose kind places them itself.
func CheckMove(d api.Target, names []string) error {
	if slices.ContainsFunc(d.Postgres, func(p api.PostgresServer) bool { return slices.ContainsFunc(names, p.Owns) }) {
		return errors.New("a member of a PostgreSQL server does not move: " +
			"`devctl postgres update NAME --replicas N` adds and removes members")
	}
	if slices.ContainsFunc(names, func(name string) bool { return Replicated(d, name) }) {
		return fmt.Errorf("volume %s is replicated, so each %s has a copy and nothing has to move", names[0], d.VolumeHost())
	}
	return nil
}

// Environments returns the value of kind.EnvironmentsKey.
func Environments(v kind.Values) []api.Environment { return environments.Key.In(v) }

// ForEnvironment returns the services of a project without what only the stack's own may have.
func ForEnvironment(project []api.Service) []api.Service { return environments.Reduce(project) }

// WithEnvironment returns the environments of d after a request, and the requested one.
func WithEnvironment(d api.Target, req api.EnvironmentRequest, now time.Time) ([]api.Environment, api.Environment, error) {
	return environments.List(d.Environments).With(req, now)
}

// CheckEnvironment refuses services that need something which would outlive their environment.
func CheckEnvironment(d api.Target, s []api.Service) error {
	return environments.CheckServers(d, s)
}

// CheckDeployer refuses a role that must not run its services on the stack's nodes.
func CheckDeployer(d api.Deployment, role api.AccessRole) error {
	return containers.CheckDeployer(d, role)
}

// Remains says what the removal of an environment waits for, or returns "".
func Remains(e api.Environment, s kind.State) string { return environments.Remains(e, s) }

// NoteBuilds stores when a client has built the images of its deployment.
func NoteBuilds(ctx context.Context, store kind.Store, d api.Deployment, built map[string]time.Time) error {
	return patching.NoteBuilds(ctx, store, d, built, time.Now())
}

// IsDatabaseAction reports whether a request for a command is about a database.
func IsDatabaseAction(action api.ExecAction) bool {
	return action == postgresservers.ExecClient || action == postgresservers.ExecImport || action == redisservers.ExecClient
}

// ChangedByCommand is the kind.Changes of requests for commands. Clients may use the data of other owners.
func ChangedByCommand(r *http.Request) kind.Owned {
	if req := containers.Peek[api.ExecRequest](r); req.Action == postgresservers.ExecImport {
		return containers.Data{Kind: containers.Database, Name: req.Name}
	}
	return nil
}

// DatabaseCommand returns what a node runs for such a request.
func DatabaseCommand(s kind.State, req api.ExecRequest) (execstream.Command, error) {
	if s.Deployment == nil {
		return execstream.Command{}, kind.Refuse(http.StatusConflict, "", "nothing is deployed yet")
	}
	unrestricted := api.Service{Disk: s.Deployment.Disks[req.Node].ID}
	firewall := containers.Firewall(*s.Deployment, unrestricted, "")
	if req.Action == redisservers.ExecClient {
		return redisservers.Command(s, req, firewall)
	}
	return postgresservers.Command(s, req, firewall)
}
