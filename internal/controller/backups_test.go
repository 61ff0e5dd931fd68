package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"
	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/controller/controllertest"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
	topology "devctl/internal/redis/cluster"
	"devctl/test/poll"
	"devctl/test/size"
)

// startRedis runs a real Redis at address (host:port) that serves all slots. It has the users that the leader needs.
func startRedis(t *testing.T, address string) *goredis.Client {
	t.Helper()
	program, err := exec.LookPath("redis-server")
	if err != nil {
		t.Fatalf("install the Debian package redis-server: %v", err)
	}
	host, port, _ := strings.Cut(address, ":")
	args := []string{"--bind", host, "--port", port, "--cluster-enabled", "yes", "--cluster-announce-ip", host, "--save", "", "--dir", t.TempDir(), "--repl-diskless-sync-delay", "0"}
	for user, secret := range map[string]string{api.RedisUserAdmin: api.SecretRedisAdmin, api.RedisUserReplication: api.SecretRedisReplication} {
		args = append(args, "--user", user, "on", ">"+testSecrets[secret], "~*", "+@all")
	}
	cmd := exec.Command(program, args...)
	cmd.Stdout = testLog{t}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	c := goredis.NewClient(&goredis.Options{Addr: address, Protocol: 2, DisableIdentity: true})
	t.Cleanup(func() { _ = c.Close() })
	poll.Until(t, "Redis answers", func() error { return c.Ping(t.Context()).Err() })
	if err := c.ClusterAddSlotsRange(t.Context(), 0, rediscluster.Slots-1).Err(); err != nil {
		t.Fatal(err)
	}
	// A primary rejects writes for two seconds after its start.
	poll.Until(t, "Redis takes writes", func() error { return c.Set(t.Context(), "first", "", 0).Err() })
	if err := c.Del(t.Context(), "first").Err(); err != nil {
		t.Fatal(err)
	}
	return c
}

// brittle is a folder of backups. While broken is set, the second half of a file becomes unreadable once the file was
// checked.
type brittle struct {
	backup.Dir
	broken atomic.Bool
	opened atomic.Int32
	// beforeFinish, if set, runs once when all files of a backup are written.
	beforeFinish atomic.Pointer[func()]
}

func (b *brittle) Finish(ctx context.Context, info backup.Info) error {
	if run := b.beforeFinish.Swap(nil); run != nil {
		(*run)()
	}
	return b.Dir.Finish(ctx, info)
}

func (b *brittle) Open(ctx context.Context, info backup.Info, shard int) (io.ReadCloser, error) {
	file, err := b.Dir.Open(ctx, info, shard)
	if err != nil || !b.broken.Load() || b.opened.Add(1) == 1 {
		return file, err
	}
	stat, err := file.(*os.File).Stat()
	if err != nil {
		return nil, err
	}
	half := io.MultiReader(io.LimitReader(file, stat.Size()/2), iotest.ErrReader(errors.New("the disk is gone")))
	return struct {
		io.Reader
		io.Closer
	}{half, file}, nil
}

// TestBackups takes a backup of a real Redis and restores it, with many kinds of failures.
func TestBackups(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	pid := os.Getpid()
	node := controllertest.Node(api.RoleData, 1, 100)
	node.Address = fmt.Sprintf("127.0.%d.%d", 1+pid%250, 101+pid/250%150) // only the controllers' /16 may join
	address := fmt.Sprintf("%s:%d", node.Address, api.RedisPort(1))
	data := startRedis(t, address)

	c := newCluster(t, 1)
	store := &brittle{Dir: backup.Dir(filepath.Join(t.TempDir(), "backups"))}
	c.backups = store
	c.control(1, func(context.Context, api.RedisSpec, []topology.Member, redis.Credentials, func(context.Context) error) (api.RedisStatus, []string, error) {
		return api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 1, Shards: []api.ShardStatus{
			{Slots: "0-16383", Primary: api.ShardMember{Node: node.Name, Address: address, InSync: true}},
		}}, nil, nil
	})
	cli := c.admin()
	cert, _ := c.join(node)
	startAgent(t, c, node, cert)
	d := controllertest.Deployment(0, 0)
	d.Nodes = []api.Identity{node}
	d.Redis = api.RedisSpec{Shards: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	d.Balancer.Instances = 0
	d.Backups = api.BackupSpec{Minutes: 60, Keep: 2}
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	taken := func(name string) api.BackupStatus {
		t.Helper()
		return eventuallyStatus(t, cli, func(st api.Status) error {
			if task := st.Backups.Backup; task == nil || task.Running() || name != "" && task.Backup != name {
				return fmt.Errorf("the task is %+v", task)
			}
			return nil
		}).Backups
	}

	eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Redis.State != "ok" {
			return errors.New("the cluster is not ready")
		}
		return nil
	})
	if _, err := cli.Backup(t.Context()); err != nil {
		t.Fatal(err)
	}
	if b := taken(""); b.Last != nil || b.Checked.IsZero() || b.Backup.Problem != "" {
		t.Errorf("without keys there is %+v of %+v", b, b.Backup)
	}

	const keys = 20000
	fill := data.Pipeline()
	for i := range keys {
		fill.Set(t.Context(), fmt.Sprint("key-", i), i, 0)
	}
	if _, err := fill.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	task, err := cli.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := taken(task.Backup)
	all, err := store.List()
	if err != nil || len(all) != 1 || b.Last == nil {
		t.Fatalf("the folder has %+v (%v), and the status %+v", all, err, b.Backup)
	}
	want := api.Backup{Name: task.Backup, Time: task.Begun.Truncate(time.Millisecond).UTC(), Keys: keys, Size: all[0].Size()}
	want.Place = "the stack's own store"
	want.Parts = []api.BackupPart{{Name: "Redis Cluster", Size: want.Size}}
	if diff := cmp.Diff(want, *b.Last); diff != "" || all[0].Name != task.Backup {
		t.Errorf("backup %+v (-want +got):\n%s", all[0], diff)
	}

	if listed, _ := fetch[[]api.Backup](t, c.grant("alice", api.Viewer), api.PathBackupList); !cmp.Equal(listed, []api.Backup{want}) {
		t.Errorf("a viewer gets the list %+v", listed)
	}

	restore := func(want string) api.Status {
		t.Helper()
		task, err := cli.Restore(t.Context(), api.RestoreRequest{Backup: all[0].Name})
		if err != nil || task.Backup != all[0].Name {
			t.Fatalf("the restore gives %+v, %v", task, err)
		}
		st := eventuallyStatus(t, cli, func(st api.Status) error {
			if r := st.Backups.Restore; r.Running() || r.Begun.Before(task.Begun) {
				return fmt.Errorf("the restore is %+v", r)
			}
			return nil
		})
		if got := st.Backups.Restore.Problem; got != want && (want == "" || !strings.Contains(got, want)) {
			t.Errorf("the restore ends with %q, want %q", got, want)
		}
		return st
	}
	restore("the stack has 20000 keys, and the restore was not confirmed to replace them")

	if err := data.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(string(store.Dir), all[0].Name, backup.FileName(0))
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(whole, []byte("key-1")) {
		t.Error("the backup of a new stack is not encrypted")
	}
	damaged := bytes.Clone(whole)
	damaged[len(damaged)-1]++
	if err := os.WriteFile(file, damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	restore("is damaged")
	if n := data.DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("%d keys come from a damaged file", n)
	}
	if err := os.WriteFile(file, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	// There is enough memory for about half of the keys.
	memory := func(limit int64) {
		t.Helper()
		if err := data.ConfigSet(t.Context(), "maxmemory", fmt.Sprint(limit)).Err(); err != nil {
			t.Fatal(err)
		}
	}
	used, err := data.InfoMap(t.Context(), "memory").Result()
	if err != nil {
		t.Fatal(err)
	}
	now, err := strconv.ParseInt(used["Memory"]["used_memory"], 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	memory(now + 1<<20)
	st := restore("OOM command not allowed")
	if r := st.Backups.Restore; !r.Writing || r.Keys == 0 || r.Keys >= keys {
		t.Errorf("the interrupted restore is %+v", r)
	}
	problem := fmt.Sprintf("only %d of %d keys of backup %s are restored: ", st.Backups.Restore.Keys, keys, all[0].Name)
	if !st.Healthy || len(st.Problems) != 1 || !strings.HasPrefix(st.Problems[0], problem) {
		t.Errorf("healthy %v, problems %q, want %q", st.Healthy, st.Problems, problem)
	}
	if _, err := cli.Backup(t.Context()); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		b := st.Backups
		if !strings.Contains(b.Backup.Problem, "so a new backup would be partial") || b.Last.Name != all[0].Name {
			return fmt.Errorf("a backup of half of the data gives %+v", b.Backup)
		}
		return nil
	})
	if _, err := cli.Shard(t.Context(), 0); err == nil || !strings.Contains(err.Error(), "is not completely restored, so a new backup would be partial") {
		t.Errorf("a shard with half of its data gives %v", err)
	}
	other, err := store.Write(t.Context(), backup.Name(controllertest.Noon), 0, bytes.NewReader(whole))
	if err == nil {
		err = store.Finish(t.Context(), backup.Info{Name: backup.Name(controllertest.Noon), Time: controllertest.Noon, Shards: []backup.File{other}})
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = cli.Restore(t.Context(), api.RestoreRequest{Backup: backup.Name(controllertest.Noon)})
	if err == nil || !strings.Contains(err.Error(), "backup "+all[0].Name+" is not completely restored, so no other one can be restored") {
		t.Errorf("a restore of another backup gives %v", err)
	}
	memory(0)
	if err := data.Set(t.Context(), "key-1", "newer", 0).Err(); err != nil {
		t.Fatal(err)
	}
	store.broken.Store(true)
	if _, err := cli.Restore(t.Context(), api.RestoreRequest{Backup: all[0].Name}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		if r := st.Backups.Restore; !r.Running() || !strings.Contains(r.Problem, "the disk is gone") {
			return fmt.Errorf("the restore is %+v, want one that is tried again", r)
		}
		return nil
	})
	store.broken.Store(false)
	restore("")
	if n := data.DBSize(t.Context()).Val(); n != keys {
		t.Errorf("%d keys are back, want %d", n, keys)
	}
	if value := data.Get(t.Context(), "key-1").Val(); value != "newer" {
		t.Errorf("key-1 is %q, and a client has written something newer", value)
	}

	if b := taken(""); b.Last.Keys != keys || b.Gap != nil {
		t.Errorf("the backup that has waited for the restore is %+v", b.Backup)
	}

	// Do the same through the API, for backups that devctl stores itself.
	shard, err := cli.Shard(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	var saved bytes.Buffer
	described, err := backup.Copy(&saved, shard)
	if err = errors.Join(err, shard.Close()); err != nil || described.Keys != keys {
		t.Fatalf("the shard has %d keys: %v", described.Keys, err)
	}
	if _, err := cli.Shard(t.Context(), 1); err == nil || !strings.Contains(err.Error(), "shard 2 does not exist: the stack has 1") {
		t.Errorf("a shard that does not exist gives %v", err)
	}
	name := backup.Name(controllertest.Noon)
	send := func(last bool) error {
		return cli.Keys(t.Context(), api.KeysRequest{Backup: name, Keys: keys, Last: last}, func() (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(saved.Bytes())), nil
		})
	}
	if err := send(true); err == nil || !strings.Contains(err.Error(), "the stack has 20000 keys") {
		t.Errorf("keys for a stack that has some give %v", err)
	}
	if err := data.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	if err := send(false); err != nil {
		t.Error(err)
	}
	unsent := "20000 keys of backup " + name + " are restored: devctl has not sent all of its files"
	if st, err := cli.Status(t.Context()); err != nil || len(st.Problems) != 1 || !strings.Contains(st.Problems[0], unsent) {
		t.Errorf("before the last file the problems are %q (%v), want %q", st.Problems, err, unsent)
	}
	if err := send(true); err != nil {
		t.Error(err)
	}
	if st, err := cli.Status(t.Context()); err != nil || len(st.Problems) > 0 || data.DBSize(t.Context()).Val() != keys {
		t.Errorf("after the last file the problems are %q (%v), and there are %d keys", st.Problems, err, data.DBSize(t.Context()).Val())
	}

	// Another backup may be restored after a partial one whose keys are gone.
	for _, sent := range []bool{true, false} {
		if err := data.FlushAll(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
		if sent {
			if err := send(false); err != nil {
				t.Error(err)
			}
		}
	}
	restore("")

	// A backup may be taken then too.
	for _, step := range []func() error{
		func() error { return data.FlushAll(t.Context()).Err() },
		func() error { return send(false) },
		func() error { return data.FlushAll(t.Context()).Err() },
		func() error { _, err := cli.Backup(t.Context()); return err },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the backup of no keys has ended", func() error {
		st, err := cli.Status(t.Context())
		if err == nil && (st.Backups.Backup.Running() || st.Backups.Restore != nil) {
			err = fmt.Errorf("the status is %+v", st.Backups)
		}
		return err
	})
	restore("")

	if _, err := cli.Restore(t.Context(), api.RestoreRequest{Backup: "../../etc"}); err == nil || !strings.Contains(err.Error(), `there is no backup "../../etc"`) {
		t.Errorf("a restore of no backup gives %v", err)
	}

	restoreOverKeys(t, cli, data, all[0].Name, saved.Bytes())

	// A backup has all earlier writes, also if another one has just copied the shard.
	copied, proceed := make(chan struct{}), make(chan struct{})
	store.beforeFinish.Store(new(func() {
		close(copied)
		select {
		case <-proceed:
		case <-t.Context().Done():
		}
	}))
	if _, err := cli.Backup(t.Context()); err != nil {
		t.Fatal(err)
	}
	<-copied
	if err := data.Set(t.Context(), "late", "", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if task, err = cli.Backup(t.Context()); err != nil {
		t.Fatal(err)
	}
	close(proceed)
	if b := taken(task.Backup); b.Backup.Keys != keys+1 || b.Last.Name != task.Backup {
		t.Errorf("the second backup is %+v, and the last one %+v; want %d keys", b.Backup, b.Last, keys+1)
	}
}

// restoreOverKeys changes a key, and gets it back in each way. file has the same keys as the stored backup.
func restoreOverKeys(t *testing.T, cli *api.Client, data *goredis.Client, stored string, file []byte) {
	t.Helper()
	ctx := t.Context()
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil }
	ways := map[string]func() error{
		"an import": func() error { return cli.ImportRedis(ctx, "", open) },
		"a sent backup": func() error {
			return cli.Keys(ctx, api.KeysRequest{Backup: backup.Name(controllertest.Noon), Last: true, Replace: true}, open)
		},
		"a stored backup": func() error {
			task, err := cli.Restore(ctx, api.RestoreRequest{Backup: stored, Replace: true})
			eventuallyStatus(t, cli, func(st api.Status) error {
				if r := st.Backups.Restore; r.Running() || r.Begun.Before(task.Begun) {
					return fmt.Errorf("the restore is %+v", r)
				}
				return nil
			})
			return err
		},
	}
	for name, write := range ways {
		data.MSet(ctx, "key-2", "changed", "{key-2}later", "stays")
		if usage, err := cli.RedisUsage(ctx, ""); err != nil || usage.Keys != data.DBSize(ctx).Val() {
			t.Errorf("the usage is %+v: %v", usage, err)
		}
		err := write()
		if got := data.MGet(ctx, "key-2", "{key-2}later").Val(); err != nil || !cmp.Equal(got, []any{"2", "stays"}) {
			t.Errorf("after %s, the keys are %q: %v", name, got, err)
		}
	}
	data.Del(ctx, "{key-2}later")

	// The keys are the users' own, so a restore that stops only interrupts their backups until it is undone.
	if err := cli.Keys(ctx, api.KeysRequest{Backup: stored, Replace: true}, open); err != nil {
		t.Fatal(err)
	}
	if _, err := cli.Shard(ctx, 0); !controllertest.Refused(err, http.StatusConflict, "half replaced") {
		t.Errorf("a copy between two files gets %v", err)
	}
	if _, err := cli.CancelBackup(ctx); err != nil {
		t.Fatal(err)
	}
	awaitDrop(t, cli, api.DropCluster.Named(""))
	shard, err := cli.Shard(ctx, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer shard.Close()
	if _, err := backup.Copy(io.Discard, shard); err != nil {
		t.Error(err)
	}
}

// always finds every backup.
type always struct{ backup.Dir }

func (always) Find(_ context.Context, name string) (backup.Info, error) {
	return backup.Info{Name: name}, nil
}

// TestBackupsByMostClocks has a leader whose clock is first an hour behind, and then right.
func TestBackupsByMostClocks(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.backups = always{}
	whole := wholeRedis()
	c.control(1, func(ctx context.Context, spec api.RedisSpec, members []topology.Member, creds redis.Credentials, leads func(context.Context) error) (api.RedisStatus, []string, error) {
		st, done, err := whole(ctx, spec, members, creds, leads)
		if st.State == "ok" {
			st.Shards = make([]api.ShardStatus, spec.Shards)
		}
		return st, done, err
	})
	cli := c.admin()
	d := controllertest.Deployment(2, 3)
	d.Backups = api.BackupSpec{Minutes: 30, Keep: 2}
	var others []*testAgent
	for _, n := range d.Nodes {
		if n.Role == api.RoleMain {
			startAgent(t, c, n, c.issue(n.Name, "devctl:main"))
			continue
		}
		cert, _ := c.join(n)
		others = append(others, startAgent(t, c, n, cert))
	}
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	near := func(t, want time.Time) bool { return t.Sub(want).Abs() < 10*time.Minute }
	for round, ahead := range []time.Duration{0, time.Hour, 0} {
		for _, a := range others {
			a.mu.Lock()
			a.ahead = ahead
			a.mu.Unlock()
		}
		// The schedule starts. Then a backup is due each time: the last one is an hour old, and then in the future.
		eventuallyStatus(t, cli, func(st api.Status) error {
			b, now := st.Backups, time.Now().Add(ahead)
			taken := b.Backup != nil && near(b.Backup.Begun, now) && near(b.Backup.Ended, now)
			if taken != (round > 0) || !near(b.Checked, now) {
				return fmt.Errorf("at %s the task is %+v, checked at %s", now, b.Backup, b.Checked)
			}
			return nil
		})
		task, err := cli.Backup(t.Context())
		if err != nil || !near(task.Begun, time.Now().Add(ahead)) {
			t.Errorf("with clocks %s ahead the task is %+v: %v", ahead, task, err)
		}
		eventuallyStatus(t, cli, func(st api.Status) error { // otherwise the clocks would change while it runs
			if b := st.Backups.Backup; b.Backup != task.Backup || b.Running() {
				return fmt.Errorf("the task is %+v", b)
			}
			return nil
		})
	}
}
