package clitest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/ops/opstest"
)

// fakeCluster returns prepared answers. Each status request gets the next status, and the last one is repeated.
type fakeCluster struct {
	wrapped    api.WrappedKey
	rotatedKey string // for backups

	SealsSecrets bool // also without a wrapped key

	fakeDatabases
	fakeDrops
	NodeVersions map[string]string // of devctl, by node
	fakeArchives
	fakeAlarms
	fakeLogShipping
	fakeUsage
	fakeMaintenance
	fakeImports
	Live      []api.Identity
	Requested []api.RedisServer

	Mu       sync.Mutex
	Statuses []api.Status
	Failures []error // returned before the statuses
	History  []api.Event
	Changed  bool
	Deploys  []api.DeployRequest
	Own      []api.ServicesRequest
	Refuse   error // error of Deploy
	Viewer   bool  // the user may not read the services
	Servers  []api.RedisServerStatus
	// ServerPort is the port of new Redis servers.
	ServerPort   int
	OnDeploy     func()
	dialled      []string
	HealthOf     map[string]api.Health
	Asked        int
	OnStatus     func(asked int)
	Assigned     []api.Assignment
	Project      string       // that has deployed last
	Commit       string       // of the last deployment
	Checkout     api.Checkout // that the running services come from
	Repository   string       // of the app that asks
	Desired      *api.Deployment
	Volumes      map[string]string
	VolumeJobs   opstest.Jobs
	Deaf         error // error of Assignments
	SnapshotData []byte
	Task         api.BackupTask // result of Backup and Restore
	Full         bool           // a full backup was requested
	Listed       []api.Backup   // result of ListBackups
	Marked       []api.MarkRequest
	Restored     []string // requests to Restore
	Shards       []string // Redis files
	SentKeys     []string // data sent to Keys
	Scaled       []int    // requests to Workers
	users        []api.Access
	lastStatus   api.Status
	Revoked      []string          // requests to Revoke
	Journal      map[string]string // by node
	Read         []api.LogsRequest
	Scale        func(count int) (api.WorkersResponse, error)
}

func (c *fakeCluster) Workers(_ context.Context, req api.WorkersRequest) (api.WorkersResponse, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Scaled = append(c.Scaled, req.Count)
	return c.Scale(req.Count)
}

func (c *fakeCluster) Snapshot(_ context.Context, w io.Writer) (int64, error) {
	if c.SnapshotData == nil {
		return 0, errors.New("etcd has no quorum")
	}
	_, err := w.Write(c.SnapshotData)
	return 42, err
}

func (c *fakeCluster) Backup(context.Context) (api.BackupTask, error) {
	if c.Task == (api.BackupTask{}) { // no status would end it
		return api.BackupTask{Ended: Time}, c.Refuse
	}
	return c.Task, c.Refuse
}

func (c *fakeCluster) FullBackup(ctx context.Context) (api.BackupTask, error) {
	c.Full = true
	return c.Backup(ctx)
}

func (c *fakeCluster) CancelBackup(ctx context.Context) (api.BackupTask, error) {
	c.Reopened = true
	return c.Backup(ctx)
}

func (c *fakeCluster) VerifyBackup(ctx context.Context) (api.BackupTask, error) { return c.Backup(ctx) }

func (c *fakeCluster) PruneBackups(_ context.Context, req api.PruneRequest) (time.Time, error) {
	c.Listed = c.Listed[:min(req.Keep, len(c.Listed))]
	return Time, c.Refuse
}

func (c *fakeCluster) ListBackups(context.Context) ([]api.Backup, error) { return c.Listed, nil }

func (c *fakeCluster) Restore(_ context.Context, req api.RestoreRequest) (api.BackupTask, error) {
	if req.Replace {
		req.Backup += " over keys"
	}
	c.Restored = append(c.Restored, req.Backup)
	return c.Task, c.Refuse
}

func (c *fakeCluster) Shard(_ context.Context, shard int) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(c.Shards[shard])), nil
}

func (c *fakeCluster) Keys(_ context.Context, req api.KeysRequest, open func() (io.ReadCloser, error)) error {
	if c.Refuse != nil {
		return c.Refuse
	}
	file, err := open()
	if err != nil {
		return err
	}
	text, err := io.ReadAll(file)
	c.SentKeys = append(c.SentKeys, fmt.Sprintf("%s %d/%d %v %t", req.Backup, req.Before, req.Keys, req.Last, string(text) == c.Shards[len(c.SentKeys)]))
	return errors.Join(err, file.Close())
}

func (c *fakeCluster) CreateRedis(_ context.Context, req api.RedisServerRequest) (api.RedisServerStatus, error) {
	if c.Refuse != nil {
		return api.RedisServerStatus{}, c.Refuse
	}
	made := api.RedisServerStatus{Name: req.Name, Memory: req.Memory, Port: c.ServerPort, Created: Time, State: api.ServerStarting, Password: "geheim"}
	running := made
	running.State, running.Node = api.ServerRunning, "worker-1"
	if req.Replicas != nil {
		running.Replicas, running.ReplicaNodes = *req.Replicas, []string{"worker-2", "worker-3"}[:*req.Replicas]
	}
	c.Servers = append(c.Servers, running)
	return made, nil
}

func (c *fakeCluster) UpdateRedis(_ context.Context, req api.RedisServerRequest) (api.RedisServerStatus, error) {
	for i := range c.Servers {
		if c.Servers[i].Name == req.Name {
			if req.Memory > 0 {
				c.Servers[i].Memory = req.Memory
			}
			if req.Replicas != nil {
				c.Servers[i].Primary = *req.Replicas + 1
			}
			return c.Servers[i], nil
		}
	}
	return api.RedisServerStatus{}, &api.Error{Message: "there is no Redis server " + req.Name}
}

func (c *fakeCluster) RedisServers(_ context.Context, name string) ([]api.RedisServerStatus, error) {
	all := slices.DeleteFunc(slices.Clone(c.Servers), func(s api.RedisServerStatus) bool { return name != "" && s.Name != name })
	if name != "" && len(all) == 0 {
		return nil, &api.Error{Message: "there is no Redis server " + name}
	}
	for i := range all {
		if name == "" {
			all[i].Password = ""
		}
	}
	return all, nil
}

func (c *fakeCluster) ServersNeeding(context.Context, string) ([]api.RedisServerStatus, error) {
	return nil, nil
}

func (c *fakeCluster) Grant(_ context.Context, req api.AccessRequest) (api.AccessResponse, error) {
	p := api.Access{Name: req.Name, Role: req.Role, SSHKeys: req.SSHKeys, Created: Time, Expires: Time.Add(time.Duration(req.Seconds) * time.Second)}
	c.users = append(c.users, p)
	return api.AccessResponse{Access: p, Certificate: "certificate"}, c.Refuse
}

func (c *fakeCluster) Access(context.Context) ([]api.Access, error) { return c.users, nil }

func (c *fakeCluster) Revoke(_ context.Context, name string, renew bool) error {
	c.Revoked = append(c.Revoked, fmt.Sprint(name, " ", renew))
	c.users = slices.DeleteFunc(c.users, func(p api.Access) bool { return p.Name == name })
	return nil
}

func (c *fakeCluster) Logs(_ context.Context, req api.LogsRequest, w io.Writer) error {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Read = append(c.Read, req)
	_, err := io.WriteString(w, c.Journal[req.Node])
	return err
}

func (c *fakeCluster) Run(_ context.Context, req api.RunRequest) (api.Run, error) {
	return api.Run{Number: 7, Service: req.Service}, c.Refuse
}

// Pause answers as for services without migrations.
func (c *fakeCluster) Pause(context.Context, api.PauseRequest) (api.Pause, error) {
	return api.Pause{}, c.Refuse
}

func (c *fakeCluster) Mark(_ context.Context, req api.MarkRequest) error {
	c.Marked = append(c.Marked, req)
	return c.Refuse
}

func (c *fakeCluster) Volume(_ context.Context, req api.VolumeRequest) error {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Volumes[req.Name] = req.Node
	return nil
}

func (c *fakeCluster) Assignments(context.Context) (api.Assigned, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return api.Assigned{
		Deployed: "rev1", Deployment: c.Desired, Assignments: c.Assigned, Live: c.Live,
		Project: c.Project, Repository: c.Repository, Commit: c.Commit, Checkout: c.Checkout,
		Volumes: c.Volumes, Servers: c.Requested, Releases: c.NodeVersions,
	}, c.Deaf
}

func (c *fakeCluster) UnknownField(context.Context, api.Deployment) string {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return api.RefusedField(c.Refuse)
}

func (c *fakeCluster) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Deploys, c.Project = append(c.Deploys, req), req.Project
	c.Commit = cmp.Or(req.Commit, c.Commit)
	if c.OnDeploy != nil {
		c.OnDeploy()
	}
	return api.DeployResponse{Revision: "rev1", Changed: c.Changed, Seq: 7}, c.Refuse
}

func (c *fakeCluster) Status(ctx context.Context) (api.Status, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Asked++
	if c.OnStatus != nil {
		c.OnStatus(c.Asked)
	}
	// The first answer is always in time, even if a busy machine has used up a short timeout.
	if err := ctx.Err(); err != nil && (c.Asked > 1 || !errors.Is(err, context.DeadlineExceeded)) {
		return api.Status{}, err
	}
	if len(c.Failures) > 0 {
		err := c.Failures[0]
		c.Failures = c.Failures[1:]
		return api.Status{}, err
	}
	if len(c.Statuses) == 0 {
		return api.Status{}, errors.New("no controller answered")
	}
	st := c.Statuses[0]
	c.lastStatus = st
	if len(c.Statuses) > 1 {
		c.Statuses = c.Statuses[1:]
	}
	return st, nil
}

func (c *fakeCluster) Events(ctx context.Context, after int64, f func(api.Event) error) error {
	for _, e := range c.History {
		if e.Seq <= after {
			continue
		}
		if err := f(e); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return ctx.Err()
}

func (c *fakeCluster) Health(context.Context) (api.Health, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	last := c.dialled[len(c.dialled)-1]
	health, found := c.HealthOf[last]
	if !found {
		return health, fmt.Errorf("ask %s: connection refused", last)
	}
	return health, nil
}

func (c *fakeCluster) Close() {}

func (c *fakeCluster) ServerData(_ context.Context, name string) (io.ReadCloser, error) {
	if name == "broken" {
		return nil, errors.New("it does not run")
	}
	return io.NopCloser(strings.NewReader(c.Shards[0])), c.Refuse
}

func (c *fakeCluster) RestoreServer(_ context.Context, backup string, s api.SavedServer, _ func() (io.ReadCloser, error)) error {
	c.Restored = append(c.Restored, backup+" "+s.Name)
	return c.Refuse
}

func (c *fakeCluster) RestoreOverServer(ctx context.Context, backup string, s api.SavedServer, open func() (io.ReadCloser, error)) error {
	c.drop = api.Drop{DropSubject: api.DropRedis.Named(s.Name), Step: api.DropDone, Restore: true, Backup: "replaced"}
	s.Name += " over keys"
	return c.RestoreServer(ctx, backup, s, open)
}

func (c *fakeCluster) OverwriteServer(ctx context.Context, backup string, s api.SavedServer, open func() (io.ReadCloser, error)) error {
	s.Name += " over unsaved keys"
	return c.RestoreServer(ctx, backup, s, open)
}

// TakeTurn judges the status that was last read.
func (c *fakeCluster) TakeTurn(_ context.Context, req api.TurnRequest) (api.TurnResponse, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return disruption.Stack{Status: c.lastStatus}.Answer(disruption.Update, req.Nodes...), nil
}

func (c *fakeCluster) EndTurn(context.Context, string) error { return nil }

func (c *fakeCluster) Drain(ctx context.Context, _ api.DrainRequest) (api.DrainResponse, error) {
	if _, limited := ctx.Deadline(); !limited {
		return api.DrainResponse{}, errors.New("without a time limit, the client may retry forever")
	}
	return api.DrainResponse{Staying: []string{"db"}}, c.Refuse
}

func (c *fakeCluster) Services(ctx context.Context) (api.Assigned, error) {
	if c.Viewer {
		return api.Assigned{}, &api.Error{Status: http.StatusForbidden}
	}
	now, err := c.Assignments(ctx)
	now.Assignments = slices.DeleteFunc(slices.Clone(now.Assignments), func(a api.Assignment) bool { return a.Shard > 0 })
	return now, err
}

func (c *fakeCluster) DeployServices(_ context.Context, req api.ServicesRequest) (api.DeployResponse, error) {
	c.Own, c.Project = append(c.Own, req), req.Project
	return api.DeployResponse{Revision: "rev1", Changed: c.Changed, Seq: 7}, c.Refuse
}

func (c *fakeCluster) Hash(_ context.Context, text string) (string, error) {
	return api.ServiceHash([]byte("key"), text), nil
}

func (c *fakeCluster) Archive(_ context.Context, name string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(name)), c.Refuse
}

func (c *fakeCluster) RestoreArchive(_ context.Context, backup, name string, _ func() (io.ReadCloser, error)) error {
	c.Restored = append(c.Restored, backup+" "+name)
	return c.Refuse
}
