package ops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/clouds/driver"
	"devctl/internal/kinds"
	"devctl/internal/kinds/front"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redisbackups"
	"devctl/stacks"
)

// Catalog knows where the backups of a stack are.
type Catalog struct {
	Spec  *stacks.Spec
	Home  string // devctl's data folder
	Cloud driver.Driver

	only []Stored // replaces the stack's places
}

// CatalogOf returns a catalog with the backups of one place, the latest first.
func CatalogOf(stack, where string, files backup.Reader, all []backup.Info) Catalog {
	return Catalog{Spec: &stacks.Spec{Stack: stack}, only: storedIn(where, files, all)}
}

func storedIn(where string, files backup.Reader, found []backup.Info) []Stored {
	all := []Stored{}
	for _, b := range found {
		all = append(all, Stored{Info: b, Keys: b.Keys(), Size: b.Size(), Where: where, files: files})
	}
	return all
}

// Stored is a backup and its place.
type Stored struct {
	backup.Info
	Keys  int64  `json:"keys"`
	Size  int64  `json:"size"`  // bytes
	Where string `json:"where"` // a Docker volume, or a folder

	files    backup.Reader // nil if the controllers read it
	verified bool          // all files were just read
	// caughtUp are the points of PostgreSQL servers that a Rebuild has found after the backup. archive has them, unless files does.
	caughtUp []wal.Point
	archive  backup.LogReader
}

// Dir returns the folder with the backups on this machine.
func (c Catalog) Dir() backup.Dir { return backup.Dir(filepath.Join(c.Home, "backups", c.Spec.Stack)) }

// KeptIn returns where the controllers store backups.
func (c Catalog) KeptIn() string {
	if c.Cloud.BackupPlace == nil {
		return c.Spec.BackupFolder()
	}
	return c.Cloud.BackupPlace(c.Spec.Stack)
}

// List returns the backups from all places, the latest first.
func (c Catalog) List(ctx context.Context) ([]Stored, error) {
	if c.only != nil {
		return c.only, nil
	}
	saved, err := c.Dir().List()
	if err != nil {
		return nil, err
	}
	var kept []backup.Info
	if list := c.Cloud.Backups; list != nil {
		kept, err = list(ctx, c.Spec)
	}
	all := append(storedIn(string(c.Dir()), c.Dir(), saved), storedIn(c.KeptIn(), nil, kept)...)
	slices.SortStableFunc(all, func(a, b Stored) int { return strings.Compare(b.Name, a.Name) })
	return all, err
}

// Choose returns the backup to restore. Without a name, it chooses the latest backup with keys of the servers.
func (c Catalog) Choose(ctx context.Context, name string, servers []string) (none Stored, err error) {
	all, err := c.List(ctx)
	if err != nil {
		return none, err
	}
	i := slices.IndexFunc(all, func(b Stored) bool {
		lacks := func(server string) bool { one, _ := b.Server(server); return one.Keys == 0 }
		return (name == "" || b.Name == name) && !slices.ContainsFunc(servers, lacks)
	})
	filled := slices.IndexFunc(all, func(b Stored) bool { return b.Cluster().Keys() > 0 })
	switch {
	case len(all) == 0:
		return none, WithNext(fmt.Errorf("there is no backup of stack %q", c.Spec.Stack), "%s takes one", "backup save")
	case i < 0 && len(servers) > 0:
		return none, WithNext(fmt.Errorf("there is no %s with keys of %s", strings.TrimSpace("backup "+name), strings.Join(servers, " and ")),
			"%s shows the servers in each backup", "backup list -o json")
	case i < 0:
		return none, WithNext(fmt.Errorf("there is no backup %q of stack %q", name, c.Spec.Stack), "%s shows the names", "backup list")
	case name == "" && len(servers) == 0 && all[0].LacksCluster():
		return none, WithNext(errors.New("nothing was restored: "+all[0].Lacks()), "%s shows older ones, %s restores its other data", "backup list", "backup restore "+all[0].Name)
	case name == "" && len(servers) == 0 && filled > 0 && len(all[0].Shards) > 0: // the older one has older data of the servers
		return none, WithNext(errors.New("nothing was restored: the latest backup has no keys of the Redis Cluster, but an older one has"),
			"%s restores the older one, %s the latest", "backup restore "+all[filled].Name, "backup restore "+all[0].Name)
	case name == "":
		return all[i], checkDate("backup "+all[i].Name, all[i].Time, "backup")
	}
	return all[i], nil
}

// Backup takes a backup and waits until it is complete.
func (s Stack) Backup(ctx context.Context, timeout time.Duration) (api.BackupTask, error) {
	task, err := s.API.Backup(ctx)
	if err != nil {
		return task, err
	}
	task, err = s.follow(ctx, "Backing up stack "+s.Name, "Backed up stack "+s.Name, timeout, task, func(b api.BackupStatus) *api.BackupTask { return b.Backup })
	if err == nil && task.Missing != "" {
		err = errors.New(task.Missing)
	}
	return task, WithNext(err, "%s tries again", "backup create")
}

// savedKeep is how many backups of a stack devctl's data folder keeps.
const savedKeep = 28

// SaveBackup takes a backup, and stores it on this machine. It calls progress with the number of keys so far.
func (s Stack) SaveBackup(ctx context.Context, dir backup.Dir, now time.Time, timeout time.Duration, progress func(keys int64)) (backup.Info, error) {
	s.Show.Start("Saving a backup of stack " + s.Name)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	info, err := redisbackups.Take(ctx, shards{API: s.API}, dir, backup.Name(now), func(keys int64) error {
		progress(keys)
		return nil
	}, func(ctx context.Context, info *backup.Info) (err error) {
		info.Secrets, err = s.API.BackupSecrets(ctx)
		return err
	}, s.addPostgres(dir), s.addVolumes(dir))
	if err == nil {
		err = dir.Prune(backup.Rule{Keep: savedKeep}, info.Name)
	}
	if err != nil {
		return info, WithNext(fmt.Errorf("save a backup: %w", err), "%s shows the state of Redis", "status")
	}
	s.Show.Done("Saved a backup of stack " + s.Name)
	return info, nil
}

// Restore restores a backup, and returns the number of keys. If servers are named, it only restores these.
func (s Stack) Restore(ctx context.Context, from Stored, servers []string, timeout time.Duration) (keys int64, err error) {
	info, dir := from.Info, from.files
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	whole := len(servers) == 0
	if whole {
		if err := s.restoreArchives(limited, dir, info); err != nil {
			return 0, err
		}
		servers = s.restoreOrder(limited, info.Servers)
		switch keys = info.Cluster().Keys(); {
		case keys == 0:
		case dir == nil:
			err = s.restoreStored(ctx, info.Name, timeout)
		default:
			err = s.send(limited, dir, info.Cluster())
		}
		if next, ok := errors.AsType[*NextError](err); ok && len(servers) > 0 { // the controllers only restore the cluster
			next.Next += "; when the Redis Cluster has its keys, %s restores the Redis servers"
			next.Commands = append(next.Commands, "backup restore "+info.Name+" --server "+strings.Join(servers, " --server "))
		}
		if err != nil {
			return 0, err
		}
	}
	var errs []error
	again := "backup restore " + info.Name
	for _, name := range servers {
		one, file := info.Server(name)
		err, refusal := s.restoreServer(limited, dir, info, one, file), &api.Error{}
		switch {
		case err == nil:
			keys += one.Keys
		case whole && errors.As(err, &refusal) && refusal.Status == http.StatusPreconditionFailed:
			s.Show.Done("Skipped Redis server " + name + ", which is not empty")
		default:
			errs, again = append(errs, err), again+" --server "+name
		}
	}
	return keys, WithNext(errors.Join(errs...), "%s continues", again)
}

// fillKeys is Restore for a Rebuild, which may be repeated after the cluster is complete. last is the stack's last restore, or nil.
func (s Stack) fillKeys(ctx context.Context, from Stored, last *api.BackupTask, timeout time.Duration) error {
	if last != nil && last.Backup == from.Name && !last.Running() && last.Problem == "" {
		from.Shards = make([]backup.File, len(from.Shards)) // without keys; the other files keep their numbers
	}
	_, err := s.Restore(ctx, from, nil, timeout)
	return err
}

// lockClientsOut replaces the clients' password with one that they do not know. Their first write would block the restore.
func lockClientsOut(req *api.DeployRequest) {
	req.Secrets[api.SecretRedisApp] = api.HashOf("recovering " + req.Secrets[api.SecretRedisAdmin])
	req.Deployment.Redis.Open = false
}

// letClientsIn undoes lockClientsOut.
func letClientsIn(req *api.DeployRequest, wanted api.DeployRequest) {
	req.Secrets, req.Deployment.Redis.Open = wanted.Secrets, wanted.Deployment.Redis.Open
}

// clusterSetting returns the key that a spec needs for the shards of a backup, or "" if it needs none.
func clusterSetting(spec *stacks.Spec, b backup.Info) string {
	if spec.Redis.Shards == 0 && b.Cluster().Keys() > 0 {
		return "devctl:redis.shards"
	}
	return ""
}

// restoreArchives restores the data of other kinds of services. It skips those that have some, so it can be repeated.
func (s Stack) restoreArchives(ctx context.Context, dir backup.Reader, info backup.Info) error {
	for _, a := range info.Archives {
		if a.Empty {
			continue
		}
		s.Show.Start("Restoring " + a.Name)
		open, err := checked(ctx, dir, info, info.Archive(a.Name), a.Name)
		if err == nil {
			err = s.API.RestoreArchive(ctx, info.Name, a.Name, open)
		}
		switch refusal, refused := errors.AsType[*api.Error](err); {
		case err == nil:
			s.Show.Done("Restored " + a.Name)
		case refused && a.Name == front.Archive && refusal.Status < http.StatusInternalServerError:
			s.Show.Done("Skipped " + a.Name + ": " + refusal.Message)
		case refused && refusal.Status == http.StatusPreconditionFailed:
			s.Show.Done("Skipped " + a.Name + ", which is not empty")
		default:
			return afterRestore(err, info.Name, true)
		}
	}
	return nil
}

// checked checks a file of a backup on this machine, and returns how to open it. It returns nil if the controllers have the backup.
func checked(ctx context.Context, dir backup.Reader, info backup.Info, file int, what string) (func() (io.ReadCloser, error), error) {
	if dir == nil {
		return nil, nil
	}
	if file < 0 {
		return nil, backup.ErrNoFile
	}
	open := func() (io.ReadCloser, error) { return dir.Open(ctx, info, file) }
	return open, info.Files()[file].Check(what+" in backup "+info.Name, open)
}

// restoreOrder returns the names of the servers. Those whose port is taken come last, because they could get the port of another one.
func (s Stack) restoreOrder(ctx context.Context, saved []backup.Server) []string {
	now, _ := ask(ctx, s.API.Assignments) // without an answer, the restore says more
	var first, last []string
	for _, one := range saved {
		if slices.ContainsFunc(now.Servers, func(o api.RedisServer) bool { return o.Port == one.Port && o.Name != one.Name }) {
			last = append(last, one.Name)
		} else {
			first = append(first, one.Name)
		}
	}
	return append(first, last...)
}

func (s Stack) restoreServer(ctx context.Context, dir backup.Reader, info backup.Info, one backup.Server, file int) error {
	s.Show.Start("Restoring Redis server " + one.Name)
	open, err := checked(ctx, dir, info, file, "Redis server "+one.Name)
	if err != nil {
		return err
	}
	if err := s.API.RestoreServer(ctx, info.Name, one.SavedServer, open); err != nil {
		return err
	}
	s.Show.Done("Restored Redis server " + one.Name)
	return nil
}

// restoreStored restores the shards from a backup of the controllers, and waits until they are complete.
func (s Stack) restoreStored(ctx context.Context, name string, timeout time.Duration) error {
	task, err := s.API.Restore(ctx, api.RestoreRequest{Backup: name})
	if err != nil {
		return err
	}
	task, err = s.follow(ctx, s.restoring(name), "Restored backup "+name, timeout, task, func(b api.BackupStatus) *api.BackupTask { return b.Restore })
	return afterRestore(err, name, task.Writing)
}

func (s Stack) restoring(name string) string {
	return fmt.Sprintf("Restoring backup %s into stack %s", name, s.Name)
}

// afterRestore says what to do after a failure. writing is set if the stack may already have some of the keys.
func afterRestore(err error, name string, writing bool) error {
	if writing {
		return WithNext(err, "%s continues", "backup restore "+name)
	}
	return WithNext(err, "%s and %s empty the stack, %s shows other backups", "destroy", "up", "backup list")
}

// follow waits until a task of the controllers has ended. The function of selects it in their status.
func (s Stack) follow(ctx context.Context, title, done string, timeout time.Duration, task api.BackupTask, of func(api.BackupStatus) *api.BackupTask) (api.BackupTask, error) {
	s.Show.Start(title)
	s.Show.Wait("the leading controller")
	_, err := s.wait(ctx, wait{who: title, until: "it is complete", timeout: timeout, fits: func(st api.Status) bool {
		now := of(st.Backups)
		if now == nil || now.Begun.Before(task.Begun) {
			return false // older than the request
		}
		task = *now
		switch {
		case task.Problem != "":
			s.Show.Wait(task.Problem)
		case task.Of > 0:
			s.Show.Wait(task.Progress())
		}
		return !task.Running()
	}})
	switch {
	case ctx.Err() != nil:
		return task, WithNext(ctx.Err(), "the controllers continue: %s shows their progress", "status")
	case err != nil:
		return task, WithNext(err, "%s shows the progress of the controllers", "status")
	case task.Problem != "":
		return task, fmt.Errorf("backup %s: %s", task.Backup, task.Problem)
	}
	s.Show.Done(done)
	return task, nil
}

// send restores the shards from a backup that this machine reads.
func (s Stack) send(ctx context.Context, dir backup.Reader, info backup.Info) error {
	open := func(shard int) (io.ReadCloser, error) { return dir.Open(ctx, info, shard) }
	if err := backup.Check(info, open); err != nil {
		return WithNext(err, "%s shows other backups", "backup list")
	}
	s.Show.Start(s.restoring(info.Name))
	req := api.KeysRequest{Backup: info.Name, Keys: info.Keys()}
	for shard, file := range info.Shards {
		s.Show.Wait(api.BackupTask{Keys: req.Before, Of: req.Keys}.Progress())
		req.Last = shard == len(info.Shards)-1
		if err := s.API.Keys(ctx, req, func() (io.ReadCloser, error) { return open(shard) }); err != nil {
			refusal := (*api.Error)(nil)
			refused := errors.As(err, &refusal) && refusal.Status == http.StatusConflict
			return afterRestore(err, info.Name, !refused)
		}
		req.Before += file.Keys
	}
	s.Show.Done("Restored backup " + info.Name)
	return nil
}

// shards reads the data of a running stack. It is a redisbackups.Source.
type shards struct{ API Controllers }

// Slots returns the slots of each shard.
func (r shards) Slots(ctx context.Context) ([]string, error) {
	st, err := r.API.Status(ctx)
	if err != nil {
		return nil, err
	}
	if st.Deployed != "" && st.Endpoint.Port == 0 {
		return nil, nil // it has no Redis Cluster
	}
	if r := st.Redis.Resharding; r != nil {
		return nil, redisbackups.MovingError{Resharding: *r}
	}
	if st.Redis.State != "ok" {
		return nil, fmt.Errorf("the Redis Cluster is not complete: state %s, %d of 16384 slots served", st.Redis.State, st.Redis.SlotsAssigned)
	}
	var slots []string
	for _, shard := range st.Redis.Shards {
		slots = append(slots, shard.Slots)
	}
	return slots, nil
}

// Open returns the data of a shard.
func (r shards) Open(ctx context.Context, shard int) (io.ReadCloser, error) {
	return r.API.Shard(ctx, shard)
}

// Servers returns the Redis servers that belong into a backup.
func (r shards) Servers(ctx context.Context) ([]api.SavedServer, error) {
	now, err := r.API.Assignments(ctx)
	return api.Saved(now.Servers), err
}

// OpenServer returns the data of one of them.
func (r shards) OpenServer(ctx context.Context, name string) (io.ReadCloser, error) {
	return r.API.ServerData(ctx, name)
}

// Archives returns the files of other kinds of services.
func (r shards) Archives(ctx context.Context) ([]kind.Archive, error) {
	now, err := r.API.Assignments(ctx)
	if err != nil || now.Deployment == nil {
		return nil, err
	}
	return kinds.Archives(*now.Deployment), nil
}

// OpenArchive returns one of them.
func (r shards) OpenArchive(ctx context.Context, name string) (io.ReadCloser, error) {
	return r.API.Archive(ctx, name)
}
