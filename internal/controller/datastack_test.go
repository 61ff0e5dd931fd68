package controller

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/controller/controllertest"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
	topology "devctl/internal/redis/cluster"
	"devctl/test/poll"
	"devctl/units"
)

// A restore or an import gives these two keys the same new value, a long way apart.
const (
	firstKey = "{pair}first"
	lastKey  = "{pair}last"
)

// dataStack has real controllers, three members of etcd, a service, and a real Redis whose client works all the time.
type dataStack struct {
	*cluster
	deployment   api.Deployment
	store        *brittle
	address      string          // of Redis
	data         *goredis.Client // no drop shuts it out
	acknowledged atomic.Int64    // keys of the client
	stopLeader   func()

	// pause, if set, is called wherever an operation waits for a node, a disk or a command.
	pause atomic.Pointer[func()]
}

var dataStacks atomic.Int32

func startDataStack(t *testing.T) *dataStack {
	t.Helper()
	pid := os.Getpid()
	node := controllertest.Node(api.RoleData, 1, 100)
	node.Address = fmt.Sprintf("127.0.%d.%d", 1+(pid+int(dataStacks.Add(1)))%250, 101+pid/250%150) // next to that of TestBackups

	s := &dataStack{cluster: newCluster(t, 3), address: fmt.Sprintf("%s:%d", node.Address, api.RedisPort(1))}
	s.data = startRedis(t, s.address)
	s.store = &brittle{Dir: backup.Dir(filepath.Join(t.TempDir(), "backups"))}
	s.backups = pausingStore{s.store, s}
	s.elect()

	d := controllertest.Deployment(1, 0)
	d.Nodes = append(d.Nodes, controllertest.Node(api.RoleMain, 2, 10), controllertest.Node(api.RoleMain, 3, 10), node)
	d.Redis = api.RedisSpec{Shards: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	d.Endpoint = api.EndpointSpec{}
	d.Balancer.Instances = 0
	d.Services = []api.Service{{Name: "web", Image: "web:1", Instances: 1, Patience: 60}}
	s.deployment = d
	startAgents(t, s.cluster, d.Nodes)[node.Name].renew.Store(new(s.renew))
	if err := s.deploy(); err != nil {
		t.Fatal(err)
	}

	s.startClient()
	s.awaitOpen(t)
	return s
}

// elect replaces the leader.
func (s *dataStack) elect() {
	whole := func(context.Context, api.RedisSpec, []topology.Member, redis.Credentials, func(context.Context) error) (api.RedisStatus, []string, error) {
		return api.RedisStatus{State: "ok", SlotsAssigned: rediscluster.Slots, Primaries: 1, Shards: []api.ShardStatus{
			{Slots: "0-16383", Primary: api.ShardMember{Node: "data-1", Address: s.address, InSync: true}},
		}}, nil, nil
	}

	old := s.stopLeader
	s.stopLeader = s.control(1+len(s.apis)%3, whole)
	if old != nil {
		old()
	}
}

func (s *dataStack) deploy() error {
	_, err := s.admin().Deploy(s.t.Context(), api.DeployRequest{Deployment: s.deployment, Secrets: testSecrets})
	return err
}

func (s *dataStack) mayPause() {
	if pause := s.pause.Load(); pause != nil {
		(*pause)()
	}
}

// renew does for a member what a real agent does.
func (s *dataStack) renew(a api.Assignment) {
	if a.Shard == 0 {
		return
	}
	s.mayPause()

	files := slices.Clone(a.Files)
	for i := range files {
		for name, value := range testSecrets {
			secrets := strings.NewReplacer("${secret:"+name+"}", value, "${secret-sha256:"+name+"}", api.HashOf(value))
			files[i].Content = secrets.Replace(files[i].Content)
		}
	}
	admin := redis.Credentials{User: api.RedisUserAdmin, Password: testSecrets[api.SecretRedisAdmin]}
	for range backoff.Ticks(s.t.Context(), 50*time.Millisecond) {
		if topology.Renew(s.t.Context(), s.address, admin, files) == nil {
			return
		}
	}
}

func clientKey(number int64) string { return fmt.Sprint("key-", number) }

// startClient adds keys until the test ends. It fails the test if it sees half-replaced data.
func (s *dataStack) startClient() {
	t := s.t
	if err := s.data.Do(t.Context(), "ACL", "SETUSER", api.RedisUserApp, "on", "~*").Err(); err != nil {
		t.Fatal(err)
	}
	client := goredis.NewClient(&goredis.Options{
		Addr: s.address, Protocol: 2, DisableIdentity: true, Username: api.RedisUserApp, Password: testSecrets[api.SecretRedisApp],
	})

	var working sync.WaitGroup
	working.Go(func() {
		for range backoff.Ticks(t.Context(), 20*time.Millisecond) {
			if client.Set(t.Context(), clientKey(s.acknowledged.Load()), "", 0).Err() == nil {
				s.acknowledged.Add(1)
			}
			if pair, err := client.MGet(t.Context(), firstKey, lastKey).Result(); err == nil && pair[0] != pair[1] {
				t.Errorf("Redis serves half-replaced data: %q", pair)
			}
		}
	})
	t.Cleanup(func() {
		_ = client.Close()
		working.Wait()
	})
}

func (s *dataStack) webRuns() bool {
	cli := s.admin()
	defer cli.Close()
	now, err := cli.Assignments(s.t.Context())
	return err == nil && slices.ContainsFunc(now.Assignments, func(a api.Assignment) bool { return units.IsFromCompose(a.Unit) })
}

func (s *dataStack) awaitOpen(t *testing.T) {
	t.Helper()
	before := s.acknowledged.Load()
	poll.Until(t, "the service runs, and Redis takes writes", func() error {
		if runs := s.webRuns(); !runs || s.acknowledged.Load() == before {
			return fmt.Errorf("the service runs: %t", runs)
		}
		return nil
	})
}

// pausingStore may pause before it completes a backup, and whenever it reads one.
type pausingStore struct {
	*brittle
	stack *dataStack
}

func (p pausingStore) Finish(ctx context.Context, info backup.Info) error {
	p.stack.mayPause()
	return p.brittle.Finish(ctx, info)
}

func (p pausingStore) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	file, err := p.brittle.Open(ctx, info, number)
	return &pausingFile{ReadCloser: file, stack: p.stack}, err
}

// pausingFile may pause once the reader has had enough to write some keys.
type pausingFile struct {
	io.ReadCloser
	stack *dataStack
	read  int
}

func (f *pausingFile) Read(p []byte) (int, error) {
	if f.read > fillers*fillerSize*3/4 {
		f.stack.mayPause()
	}
	n, err := f.ReadCloser.Read(p)
	f.read += n
	return n, err
}
