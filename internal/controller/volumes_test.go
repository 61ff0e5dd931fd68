package controller

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

// TestVolumesOnDisks checks that the controllers remember the disk of a volume, and which secrets its data node can read.
func TestVolumesOnDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	stop := c.control(1, wholeRedis())
	admin, d := c.admin(), controllertest.Deployment(1, 2)
	d.Redis.Shards, d.Balancer.Instances, d.Endpoint.Platform = 1, 1, facts.AWS
	d.Disks = map[string]api.Disk{"data-1": {ID: "vol-1", Device: "/dev/one"}, "data-2": {ID: "new"}}
	d.Services = []api.Service{
		{Name: "db", Instances: 1, Image: "db:1", Environment: map[string]string{"KEY": "${secret:app-db}"}, Volumes: []api.Volume{{Name: "data"}}},
		{Name: "web", Instances: 1, Image: "web:1", Environment: map[string]string{"KEY": "${secret:app-web}"}},
	}
	startAgents(t, c, d.Nodes)
	c.authOn()
	deploy := func() error {
		_, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets})
		return err
	}
	if err := deploy(); !controllertest.Refused(err, http.StatusBadRequest, "the disk of data-2 does not exist yet") {
		t.Errorf("before up: %v", err)
	}
	d.Disks["data-2"] = api.Disk{ID: "vol-2", Device: "/dev/two"}
	if err := deploy(); err != nil {
		t.Fatal(err)
	}
	for range 2 { // a client asks again if an answer is lost
		if err := admin.Volume(t.Context(), api.VolumeRequest{Name: "restored", Node: "data-2"}); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "db has its volume", func() error {
		now, err := admin.Assignments(t.Context())
		runs := slices.ContainsFunc(now.Assignments, func(a api.Assignment) bool { return a.Service == "db" })
		if err == nil && (!runs || !maps.Equal(now.Volumes, map[string]string{"data": "data-1/vol-1", "restored": "data-2/vol-2"})) {
			err = fmt.Errorf("db runs: %v, the volumes are %v", runs, now.Volumes)
		}
		return err
	})
	one, two := c.etcd(c.issue("data-1", "devctl:data")), c.etcd(c.issue("data-2", "devctl:data"))
	reads := func(when, want string) {
		t.Helper()
		db, web := discovery.SecretKey("app-db"), discovery.SecretKey("app-web")
		if got := rights(t, one, db) + rights(t, one, web) + rights(t, two, db); got != want {
			t.Errorf("%s, the rights are %q, want %q", when, got, want)
		}
	}
	reads("at first", "r--")
	c.join(controllertest.Node(api.RoleData, 1, 100))
	reads("on the next machine", "r--")

	d.Disks["data-1"] = api.Disk{ID: "vol-3", Device: "/dev/one"}
	if err := deploy(); err != nil {
		t.Fatalf("with another disk: %v", err)
	}
	restoreLostVolume(t, admin)

	stop()
	l := c.registry()
	for _, want := range []string{"r--", "---"} { // with and without the service
		if err := l.Tidy(t.Context(), map[string]int{}); err != nil {
			t.Fatal(err)
		}
		reads("after a check of the users", want)
		if _, err := l.Etcd.Delete(t.Context(), discovery.AssignmentKey("data-1", "app-db-1.service")); err != nil {
			t.Fatal(err)
		}
	}
}

// restoreLostVolume gives the volume of db the new disk of data-1.
func restoreLostVolume(t *testing.T, admin *api.Client) {
	const advice = "volume data of db is lost with the old disk of data-1"
	st, err := admin.Status(t.Context())
	if err != nil || !strings.Contains(strings.Join(st.Outages, "\n"), advice) {
		t.Errorf("the outages are %q: %v", st.Outages, err)
	}
	move := api.MoveRequest{Names: []string{"data"}, From: "data-1", To: "data-2", Deployed: st.Deployed}
	if err := admin.MoveVolumes(t.Context(), move); !controllertest.Refused(err, http.StatusConflict, "is lost") {
		t.Errorf("a move to another node: %v", err)
	}
	move.To = move.From
	for range 2 { // a client asks again if an answer is lost
		if err := admin.MoveVolumes(t.Context(), move); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "db has the new disk", func() error {
		now, err := admin.Assignments(t.Context())
		onNewDisk := func(a api.Assignment) bool { return a.Service == "db" && a.Instance.Disk == "vol-3" }
		if err == nil && !slices.ContainsFunc(now.Assignments, onNewDisk) {
			err = fmt.Errorf("the volumes are %v", now.Volumes)
		}
		return err
	})
}

// TestRedisServersOnDisks creates two servers on a cloud, loses a disk that both use, and deletes them.
func TestRedisServersOnDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin, d := c.admin(), controllertest.Deployment(1, 3)
	d.Redis.Shards, d.Balancer.Instances, d.Endpoint.Platform, d.Images.Source = 1, 1, facts.AWS, "s3://bucket/images"
	d.Disks = map[string]api.Disk{"data-1": {ID: "vol-1", Device: "/dev/one"}, "data-2": {ID: "vol-2", Device: "/dev/two"}, "data-3": {ID: "vol-9", Device: "/dev/three"}}
	startAgents(t, c, d.Nodes)
	c.authOn()
	deploy := func() error {
		_, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets})
		return err
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runs := func(servers int, volumes map[string]string) {
		t.Helper()
		poll.Until(t, fmt.Sprintf("%d servers run with the volumes %v", servers, volumes), func() error {
			now, err := admin.Assignments(t.Context())
			if err != nil {
				return err
			}
			all, err := admin.RedisServers(t.Context(), "")
			starts := slices.ContainsFunc(all, func(s api.RedisServerStatus) bool { return s.State != api.ServerRunning || s.Problem != "" })
			if err == nil && (starts || len(all) != servers || !maps.Equal(now.Volumes, volumes)) {
				err = fmt.Errorf("the servers are %+v, the volumes %v", all, now.Volumes)
			}
			return err
		})
	}
	must(deploy())
	for volume, node := range map[string]string{"cache_redis": "data-2", "queue_redis": "data-1", "queue_redis-2": "data-2"} {
		must(admin.Volume(t.Context(), api.VolumeRequest{Name: volume, Node: node}))
	}
	for replicas, name := range []string{"cache", "queue"} {
		_, err := admin.CreateRedis(t.Context(), api.RedisServerRequest{Name: name, Memory: 64 << 20, Replicas: &replicas})
		must(err)
	}
	runs(2, map[string]string{"cache_redis": "data-2/vol-2", "queue_redis": "data-1/vol-1", "queue_redis-2": "data-2/vol-2"})
	node := c.etcd(c.issue("data-2", "devctl:data"))
	poll.Until(t, "a copy's node can read the manager's password", func() error {
		_, err := node.Get(t.Context(), discovery.SecretKey(api.SecretServers))
		return err
	})

	d.Disks["data-2"] = api.Disk{ID: "vol-3", Device: "/dev/two"}
	if err := deploy(); !controllertest.Refused(err, http.StatusConflict, "lost disk vol-2 of data-2 (undo the change in the spec; only if the disk is really lost, run `devctl redis delete cache --no-backup`)") {
		t.Errorf("with another disk: %v", err)
	}
	must(discardRedis(t.Context(), admin, "cache"))
	must(deploy())
	runs(1, map[string]string{"queue_redis": "data-1/vol-1", "queue_redis-2": "data-2/vol-3"})
	must(discardRedis(t.Context(), admin, "queue"))
	runs(0, nil)
}
