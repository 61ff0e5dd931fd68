package e2e

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
)

const notesFile = `services:
  store: {build: web, ports: ['80:8080'], volumes: ['data:/data']}
volumes: {data: {}}
`

// TestBackupWithoutAShard loses the only copy of a shard. All other data is still backed up, restored and recovered.
func TestBackupWithoutAShard(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2epartial", "198.18.24.0/24")
	s.withOneMain(t)
	s.withOneWorker(t)
	s.editSpec(t, "replicas: 1", "replicas: 0")
	s.serve(t, notesFile)
	s.must(t, "up", "--yes")
	s.must(t, "redis", "create", "cache")
	prints := func(code int, want string, args ...string) {
		t.Helper()
		r := s.run(t, args...)
		if r.code != code || !strings.Contains(r.stdout+r.stderr, want) {
			t.Fatalf("%v: got %+v, want exit %d and %q", args, r, code, want)
		}
	}
	write := func(text string) {
		s.must(t, "exec", "node/worker-1", "--", "sh", "-c", "printf "+text+" >/var/lib/devctl-volumes/data/_data/note")
		poll.Until(t, "the server takes a key", s.redisAnswers(t, "cache", "OK", "SET", "note", text))
	}
	has := func(text string) {
		t.Helper()
		waitForPage(t, "http://"+s.endpoint()+"/note", text)
		prints(0, text, "redis", "send", "--to", "cache", "GET", "note")
	}
	loseShard := func() string {
		id := node(t, s.complete(t), "data-3").ID
		docker(t, "stop", "devctl-"+s.name+"-supervisor") // it would start the node again
		docker(t, "kill", id)
		s.waitStatus(t, "the cluster lacks a shard", func(st api.Status) error {
			if st.Redis.State == "ok" {
				return fmt.Errorf("it is %+v", st.Redis)
			}
			return nil
		})
		return id
	}
	write("first")
	s.must(t, "redis", "send", "SET", "note", "first")
	s.must(t, "backup", "create")
	whole := s.status(t).Backups.Last.Name

	loseShard()
	write("second")
	prints(1, "has 1 Redis key and 1 volume", "backup", "create")
	prints(0, "Redis Cluster", "backup", "list")
	prints(0, `devctl_backup_failed{kind="redis-cluster"`, "metrics", "show")
	b := s.status(t).Backups
	if missing := b.Missing(); len(missing) != 1 || missing[0].LastCopy != whole {
		t.Errorf("the status lacks %+v, want the cluster with its copy in %s", missing, whole)
	}
	write("third")
	s.must(t, "redis", "send", "--to", "cache", "DEL", "note")
	prints(1, whole+" --cluster", "backup", "restore", b.Last.Name, "--yes")
	has("second")
	prints(1, "has 1 Redis key and 1 volume", "backup", "save")

	// With new secrets, the controllers cannot decrypt the old backups.
	s.must(t, "destroy", "--yes", "--no-backup")
	prints(0, "Redis Cluster from backup "+whole, "recover", "--yes", "--new-secrets")
	has("second")
	prints(0, "first", "redis", "send", "GET", "note")
	s.must(t, "redis", "send", "DEL", "note")
	s.must(t, "backup", "restore", "--latest", "--cluster")
	prints(0, "first", "redis", "send", "GET", "note")

	lost := loseShard()
	prints(1, "lacks the Redis Cluster", "backup", "create")
	docker(t, "start", lost)
	s.waitStatus(t, "a whole backup follows the shard's return", func(st api.Status) error {
		if b := st.Backups; b.Gap != nil || b.BackupProblem != "" || b.Last.Keys != 2 {
			return fmt.Errorf("the status is %+v", b)
		}
		return nil
	})
}
