package controller

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/test/poll"
)

// TestRedisServers requests Redis servers, many of them at the same time, and deletes them with their data.
func TestRedisServers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil) // there is no Redis Cluster
	cli := c.admin()
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	main, worker := d.Nodes[0], d.Nodes[1]
	startAgent(t, c, main, c.issue(main.Name, "devctl:main"))
	cert, _ := c.join(worker)
	agent := startAgent(t, c, worker, cert)
	agent.broken["app-broken_redis-1.service"] = "no space left on device"
	if _, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{Name: "early", Memory: 64 << 20}); err == nil || !strings.Contains(err.Error(), "nothing is deployed yet") {
		t.Errorf("before the first deployment: %v", err)
	}
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
		t.Fatal(err)
	}

	const count = 8
	created := make([]api.RedisServerStatus, count)
	var requests sync.WaitGroup
	for i := range count {
		requests.Go(func() {
			var err error
			if created[i], err = cli.CreateRedis(t.Context(), api.RedisServerRequest{ID: fmt.Sprint(i), Name: fmt.Sprintf("cache-%d", i), Memory: 64 << 20}); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	different := map[any]bool{}
	for _, s := range created {
		different[s.Port], different[s.Password] = true, true
	}
	if len(different) != 2*count {
		t.Errorf("some servers share a port or a password: %+v", created)
	}
	if _, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{Name: "cache-1", Memory: 64 << 20}); err == nil || !strings.Contains(err.Error(), `there already is a Redis server "cache-1"`) {
		t.Errorf("the same name again: %v", err)
	}
	if again, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{ID: "1", Name: "cache-1", Memory: 64 << 20}); err != nil || again.Password != created[1].Password {
		t.Errorf("the same request again: %+v, %v; want %+v", again, err, created[1])
	}
	if _, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{Name: "broken", Memory: 64 << 20}); err != nil {
		t.Error(err)
	}
	poll.Until(t, "all but one run", func() error {
		all, err := cli.RedisServers(t.Context(), "")
		if err != nil {
			return err
		}
		for _, s := range all {
			if s.Password != "" {
				t.Errorf("the list shows the password of %s", s.Name)
			}
			if s.Name == "broken" && s.Problem != "no space left on device" || s.Name != "broken" && s.State != api.ServerRunning {
				return fmt.Errorf("%s is %s: %q", s.Name, s.State, s.Problem)
			}
		}
		if len(all) != count+1 {
			return fmt.Errorf("there are %d servers", len(all))
		}
		return nil
	})
	one, err := cli.RedisServers(t.Context(), "cache-3")
	if err != nil || len(one) != 1 || one[0].Password != created[3].Password || one[0].Port != created[3].Port || one[0].Node != worker.Name {
		t.Errorf("cache-3 is %+v, want %+v: %v", one, created[3], err)
	}
	if changed, err := cli.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache-3", Memory: 128 << 20}); err != nil || changed.Memory != 128<<20 || changed.Password != created[3].Password {
		t.Errorf("changed to %+v: %v", changed, err)
	}
	if _, err := cli.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache-99", Memory: 128 << 20}); err == nil || !strings.Contains(err.Error(), `there is no Redis server "cache-99"`) {
		t.Errorf("an unknown server is changed: %v", err)
	}
	// A server with replicas has a volume for each copy, and only while it has the copy.
	for _, replicas := range []int{2, 0} {
		if _, err := cli.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache-4", Replicas: &replicas}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, fmt.Sprintf("it has %d replicas", replicas), func() error {
			found, err := cli.RedisServers(t.Context(), "cache-4")
			if err != nil {
				return err
			}
			assigned, err := cli.Assignments(t.Context())
			if err != nil {
				return err
			}
			volumes := 0
			for name := range assigned.Volumes {
				if found[0].CopyOf(name) > 0 {
					volumes++
				}
			}
			if s := found[0]; s.State != api.ServerRunning || s.Problem != "" || len(s.ReplicaNodes) != replicas || volumes != 1+replicas || s.Memory != 64<<20 {
				return fmt.Errorf("%d volumes, %+v", volumes, s)
			}
			return nil
		})
	}
	_, err = cli.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache-4", Replicas: new(4)})
	if !controllertest.Refused(err, http.StatusConflict, "the nodes carry at most 3") {
		t.Errorf("more members than one worker carries: %v", err)
	}
	many := 101
	if _, err := cli.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache-4", Replicas: &many}); err == nil || !strings.Contains(err.Error(), "cannot have 101 replicas, only 0 to 3") {
		t.Errorf("too many replicas: %v", err)
	}
	// A broken server holds up no deployment, and a deployment touches no server.
	d.Services = []api.Service{{Name: "web", Image: "web:1", Instances: 1, Patience: 60}}
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		if !st.Settled || len(st.Services) != 1 {
			return fmt.Errorf("settled %v, %d services", st.Settled, len(st.Services))
		}
		return nil
	})

	for _, s := range created {
		if err := discardRedis(t.Context(), cli, s.Name); err != nil {
			t.Error(err)
		}
	}
	poll.Until(t, "they are gone with their data", func() error {
		all, err := cli.RedisServers(t.Context(), "")
		if err == nil && len(all) != 1 {
			err = fmt.Errorf("there are %+v", all)
		}
		if err != nil {
			return err
		}
		assigned, err := cli.Assignments(t.Context())
		if err != nil {
			return err
		}
		for _, a := range assigned.Assignments {
			if strings.Contains(a.Unit, "cache") {
				return fmt.Errorf("%s is still assigned", a.Unit)
			}
		}
		if len(assigned.Volumes) != 1 {
			return fmt.Errorf("the volumes are %v", assigned.Volumes)
		}
		return nil
	})
	if err := discardRedis(t.Context(), cli, "cache-1"); err == nil || !strings.Contains(err.Error(), `there is no Redis server "cache-1"`) {
		t.Errorf("deleted twice: %v", err)
	}
	// The time of a server is over.
	if _, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{Name: "cache", Memory: 64 << 20}); err != nil {
		t.Fatal(err)
	}
	err = redisservers.Key.Update(t.Context(), (&store.Store{Etcd: c.etcd(c.load("controller"))}).Keys(), func(all *redisservers.List) error {
		all.All[len(all.All)-1].Expires = time.Now().Add(time.Second)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "it is gone", func() error {
		all, err := cli.RedisServers(t.Context(), "")
		if err == nil && len(all) != 1 {
			err = fmt.Errorf("there are %+v", all)
		}
		return err
	})
	// The passwords are only for controllers.
	if _, err := c.etcd(cert).Get(t.Context(), redisservers.Key.String()); err == nil {
		t.Error("a worker can read the passwords")
	}
}

func TestCheckServer(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Volumes = map[string]string{"old_redis": "worker-1", "restored_redis": "worker-1"}
	s.Deployment.Services = []api.Service{{Name: "web", Volumes: []api.Volume{{Name: "old_redis"}, {Name: "shop_redis-2"}}}}
	for i := range s.Nodes {
		s.Nodes[i].Memory = 1 << 30
	}
	for _, tc := range []struct {
		name   string
		memory int64
		want   string
	}{
		{"cache", 64 << 20, ""},
		{"a", 3 << 20, ""},
		{"", 64 << 20, `"" is not a name`},
		{"null ", 64 << 20, `"null " is not a name`},
		{"../x", 64 << 20, "is not a name"},
		{"a_b", 64 << 20, "is not a name"},
		{strings.Repeat("a", 41), 64 << 20, "is not a name"},
		{"cache", 1 << 20, "1 MiB are too little memory"},
		{"cache", 2 << 30, "no worker has 2048 MiB free: worker-1 has 1024 MiB, worker-2 has 1024 MiB"},
		{"old", 64 << 20, "a service of a Compose file uses the volume old_redis"},
		{"shop", 64 << 20, "a service of a Compose file uses the volume shop_redis-2"},
		{"restored", 64 << 20, ""},
	} {
		got := ""
		if err := controllertest.ServerRefusal(s, api.RedisServerRequest{Name: tc.name, Memory: tc.memory}); err != nil {
			got = err.Error()
		}
		if tc.want == "" && got != "" || !strings.Contains(got, tc.want) {
			t.Errorf("%q with %d bytes: %q, want %q", tc.name, tc.memory, got, tc.want)
		}
	}
	s.Deployment.Endpoint.Platform = facts.AWS
	var refusal *api.Error
	if err := controllertest.ServerRefusal(s, api.RedisServerRequest{Name: "cache", Memory: 64 << 20}); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, "devctl:nodes.data.disk") {
		t.Errorf("on a cloud without disks: %v", err)
	}
	s.Deployment.Disks = map[string]api.Disk{"data-1": {ID: "vol-1"}, "data-2": {ID: "vol-2"}, "data-3": {ID: "vol-3"}}
	s.Deployment.Redis.MaxMemory = 300 << 20
	s.Assignments = []api.Assignment{{Node: "data-1", Shard: 1}, {Node: "data-1", Shard: 2}, {Node: "data-2", Shard: 1}}
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n api.NodeRecord) bool { return n.Name == "data-3" })
	if err := controllertest.ServerRefusal(s, api.RedisServerRequest{Name: "cache", Memory: 212 << 20}); err != nil {
		t.Errorf("next to the Redis Cluster: %v", err)
	}
	if err := controllertest.ServerRefusal(s, api.RedisServerRequest{Name: "cache", Memory: 213 << 20}); !controllertest.Refused(err, http.StatusConflict, "no data node has 213 MiB free: data-1 has 0 MiB, data-2 has 212 MiB") {
		t.Errorf("too large next to the Redis Cluster: %v", err)
	}
	delete(s.Deployment.Disks, "data-3")
	if err := controllertest.ServerRefusal(s, api.RedisServerRequest{Name: "cache", Memory: 64 << 20, Replicas: new(1)}); !controllertest.Refused(err, http.StatusConflict, "a failover needs 3 data nodes") {
		t.Errorf("replicas with two Sentinels: %v", err)
	}
}

// TestPage asks a controller for its page. Nobody needs a certificate, but there must be a page in the deployment.
func TestPage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil)
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	get := func() (status int, text string) {
		t.Helper()
		resp, err := http.Get(c.page)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	if status, text := get(); status != http.StatusNotFound {
		t.Errorf("without a page: %d %s", status, text)
	}
	d.Page = &api.PageSpec{Port: 8080, PerCaller: 6, Total: 40, Seconds: 60}
	if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
		t.Fatal(err)
	}
	if status, text := get(); status != http.StatusOK || !strings.Contains(text, "You can have 6 at the same time") {
		t.Errorf("the page: %d %s", status, text)
	}
}

// TestMrRedis uses a controller as the clients of mr-redis do. The controllers are replaced in between.
func TestMrRedis(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	stop := c.control(1, nil)
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances, d.MrRedis = api.RedisSpec{}, api.EndpointSpec{}, 0, 5656
	if _, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
		t.Fatal(err)
	}
	ask := func(method, path, want string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, c.mrRedis+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if text, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s %s gets %s %q, want %q: %v", method, path, resp.Status, text, want, err)
		}
	}
	ask(http.MethodPost, "/v1/CREATE/Cache_1/32/1/0", "Request Accepted")
	ask(http.MethodPost, "/v1/CREATE/Cache_1/32/1/0", "already exist, cannot be created")
	ask(http.MethodPost, "/v1/CREATE/null/32/1/0", "use a name")
	ask(http.MethodPost, "/v1/CREATE/%FF/32/1/0", "use a name")
	ask(http.MethodPost, "/v1/CREATE/small/1/1/0", "too little memory")
	stop()
	c.control(1, nil)
	ask(http.MethodGet, "/v1/STATUS/Cache_1", `"Status":"CREATING","Capacity":32,"Master":{"IP":"","Port":"","MemoryCapacity":32,`)
	ask(http.MethodGet, "/v1/STATUS/Cache_1", `"Reason":"`)
	ask(http.MethodPut, "/v1/UPDATE/Cache_1/Memory/64", "Upgrading the instance")
	ask(http.MethodPut, "/v1/UPDATE/Cache_1/Memory/0", "cannot be changed: 0 bytes are too little memory")
	ask(http.MethodGet, "/v1/STATUS/Cache_1", `"Capacity":64,`)
	ask(http.MethodDelete, "/v1/DELETE/Cache_1", "Request Placed for destroying")
	ask(http.MethodGet, "/v1/STATUS/Cache_1", `"Status":"DELETED"`)
	ask(http.MethodGet, "/v1/STATUS", "[]")
	ask(http.MethodPost, "/v1/CREATE/Cache_1/32/1/0", "re-creating itRequest Accepted")

	all, err := c.admin().RedisServers(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if err := discardRedis(t.Context(), c.admin(), all[len(all)-1].Name); err != nil { // as `redis delete --no-backup` does
		t.Fatal(err)
	}
	ask(http.MethodGet, "/v1/STATUS/Cache_1", `"Status":"DELETED"`)

	// No body and no client that hangs up keeps an instance from being created. Each request is sent once.
	for name, rest := range map[string]string{
		"none":    "Content-Length: 0\r\n\r\n",
		"broken":  "Content-Type: application/json\r\nContent-Length: 1\r\n\r\n{",
		"form":    "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 18\r\n\r\n{\"Distribution\":2}",
		"unknown": "Content-Type: application/json\r\nContent-Length: 7\r\n\r\n{\"a\":1}",
		"chunked": "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n",
	} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(c.mrRedis, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.WriteString(conn, "POST /v1/CREATE/"+name+"/32/1/0 HTTP/1.1\r\nHost: mr-redis\r\n"+rest)
		if err := errors.Join(err, conn.Close()); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, name+" exists", func() error {
			all, err := c.admin().RedisServers(t.Context(), "")
			if !slices.ContainsFunc(all, func(one api.RedisServerStatus) bool { return one.Instance == name }) {
				return fmt.Errorf("there are %+v: %w", all, err)
			}
			return nil
		})
	}
}

// TestRoomIsGivenOnce lets three controllers store many servers at once. Exactly those that fit must be accepted.
func TestRoomIsGivenOnce(t *testing.T) {
	t.Parallel()
	etcd := etcdtest.New(t, "main-1")
	etcd.Env = []string{"ETCD_INITIAL_CLUSTER=" + etcdtest.InitialCluster(etcd), "ETCD_INITIAL_CLUSTER_STATE=new"}
	etcd.Start()
	etcd.WaitHealthy()
	d := controllertest.Deployment(1, 0)
	s := state.State{Deployment: &d, Nodes: []api.NodeRecord{{Identity: d.Nodes[1], Memory: 20 << 30}}}
	var requests sync.WaitGroup
	var accepted atomic.Int32
	for range 3 {
		k := controllertest.ServersKeeper(s, (&store.Store{Etcd: etcdtest.Dial(t, etcd)}).Keys())
		for range 10 {
			requests.Go(func() {
				req := api.RedisServerRequest{Name: strings.ToLower(rand.Text()), Memory: 1 << 30}
				if err := controllertest.AskKeeper(k, http.MethodPost, req, new(any)); err == nil {
					accepted.Add(1)
				} else if !strings.HasPrefix(err.Error(), "no worker has 1024 MiB free") {
					t.Error(err)
				}
			})
		}
	}
	if requests.Wait(); accepted.Load() != 20 {
		t.Errorf("%d servers share the room for 20", accepted.Load())
	}
}

// TestSilentServerKeepsItsSize checks that replicas stay while they may have the only data, and that memory stays while the data may
// need it.
func TestSilentServerKeepsItsSize(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Values = kind.Values{}
	if err := redisservers.Key.Decode(s.Values, []byte(`{"all": [{"name": "cache", "memory": 16777216, "replicas": 1, "primary": 1}]}`)); err != nil {
		t.Fatal(err)
	}
	k := controllertest.ServersKeeper(s, func(context.Context, string, func([]byte) ([]byte, error)) error { return nil })
	err := controllertest.AskKeeper(k, http.MethodPut, api.RedisServerRequest{Name: "cache", Replicas: new(int)}, new(any))
	if err == nil || !strings.Contains(err.Error(), "cache has no primary now") {
		t.Errorf("removing the replica: %v", err)
	}
	s.Volumes = map[string]string{"cache_redis": "worker-1"}
	err = controllertest.AskKeeper(controllertest.ServersKeeper(s, nil), http.MethodPut, api.RedisServerRequest{Name: "cache", Memory: 8 << 20}, new(any))
	if err == nil || !strings.Contains(err.Error(), "it is unknown whether its data fits into 8 MiB") {
		t.Errorf("less memory: %v", err)
	}
}
