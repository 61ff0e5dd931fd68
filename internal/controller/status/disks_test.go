package status_test

import (
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/status"
)

func TestAdviceForAFullDisk(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	filledBy := func(kind api.DiskPartKind, name string) api.FullDisk {
		return api.FullDisk{Used: 20 * gib, Parts: []api.DiskPart{{Kind: kind, Name: name, Size: 20 * gib}}}
	}
	for name, c := range map[string]struct {
		disk api.FullDisk
		want string
	}{
		"rows": {
			filledBy(api.DiskVolume, "shop_postgres-abcdefgh-1"),
			"(PostgreSQL server shop 20.0 GiB); drop or truncate a table: devctl postgres connect shop; or enlarge the disk",
		},
		"keys":            {filledBy(api.DiskVolume, "cache_redis-2"), "devctl redis connect cache;"},
		"keys of a shard": {filledBy(api.DiskData, "redis-1"), "(the Redis Cluster 20.0 GiB)"},
		"uploads": {
			filledBy(api.DiskVolume, "uploads"),
			"(volume uploads 20.0 GiB); delete files in /var/lib/devctl-volumes/uploads/_data: devctl exec worker-1 -- sh;",
		},
		"an own database":    {filledBy(api.DiskVolume, "tables"), "(volume tables 20.0 GiB); drop data in the database: devctl service connect db;"},
		"an unused volume":   {filledBy(api.DiskVolume, "old"), "devctl volume delete old;"},
		"files in container": {filledBy(api.DiskContainer, "web"), "devctl service restart web;"},
		"a log":              {filledBy(api.DiskLogs, "/var/log/syslog"), "devctl exec worker-1 -- truncate -s 0 /var/log/syslog;"},
		"a name with a trap": {filledBy(api.DiskLogs, "/var/log/a; reboot"), "(logs 20.0 GiB); free space, or enlarge the disk"},
		"backups":            {filledBy(api.DiskBackups, ""), "devctl backup prune;"},
		"on its reserve":     {api.FullDisk{Free: 250 << 20, Released: 256 << 20}, "is full: 0 KiB of 20.0 GiB free"},
		"nothing is left":    {api.FullDisk{LastReserve: "/var/last"}, "devctl exec worker-1 -- rm /var/last; then free space"},
		"metrics":            {filledBy(api.DiskData, "prometheus"), "(metrics 20.0 GiB)"},
		"old sizes": {
			api.FullDisk{Free: 2500 << 20, DiskContents: filledBy(api.DiskBackups, "").DiskContents}, "; free space, or",
		},
		"a forecast": {api.FullDisk{Free: 10 * gib, HoursLeft: 30}, "will be full in about 30 h at its present rate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serving()
			s.Deployment.Services = []api.Service{
				{Name: "web", Volumes: []api.Volume{{Name: "uploads", Target: "/srv"}}},
				{Name: "db", Image: "mysql:8.4", Volumes: []api.Volume{{Name: "tables", Target: "/var/lib/mysql"}}},
			}
			c.disk.Size = 20 * gib
			controllertest.Record(&s, "worker-1").FullDisks = []api.FullDisk{c.disk}

			st := status.WithVerdict(api.Status{}, s, controllertest.Noon, nil)
			if got, _ := st.Conditions.Find("worker-1", api.CodeDiskFull); !strings.Contains(got.String(), c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
