package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/program"
	"devctl/test/redisdata"
)

// portion is the number of keys that one pipeline writes or reads.
const portion = 10_000

// TestBackup backs up keys of all types and destroys the stack. It restores them into a new stack with another number
// of shards, and then imports and exports keys there. With soaking there are a million keys.
func TestBackup(t *testing.T) {
	t.Parallel()
	backUpAndRestore(t, newStack(t, "e2ebackup", "198.18.79.0/24"))
}

func backUpAndRestore(t *testing.T, s *stack) {
	total := 50_000
	if soaking() {
		total = 1_000_000
	}
	s.lean(t)
	s.editSpec(t, "maxmemory: 64MiB", "maxmemory: 256MiB")
	s.must(t, "up", "--yes")
	docker(t, "kill", "devctl-"+s.name+"-backup-store") // the supervisor starts it again
	c := s.strict(t)
	started := time.Now()
	inPortions(t, c, total, writeKey)
	note(t, "wrote %d keys in %v", total, time.Since(started).Round(time.Second))
	before := digests(t, c, total)

	r := s.must(t, "backup", "create")
	note(t, "backup create took %v", r.took.Round(time.Millisecond))
	list := s.must(t, "backup", "list").stdout
	note(t, "backup list:\n%s", list)
	s.waitStatus(t, "the status has the new backup", func(st api.Status) error {
		if last := st.Backups.Last; last == nil || last.Keys != int64(total) || last.Time.Before(started) {
			return fmt.Errorf("it has %+v", last)
		}
		return nil
	})
	// Root on a main node deletes all that it can find of the backups.
	docker(t, "exec", node(t, s.complete(t), "main-1").ID, "sh", "-c", `mount -o remount,bind,rw "$0" && rm -r "$0"/*`, path.Dir(api.BackupsSocket))
	r = s.must(t, "destroy", "--yes", "--no-backup")
	if left := s.labelled(t); len(left) > 0 {
		t.Errorf("destroy left %v", left)
	}
	if want := "docker volume rm devctl-" + s.name + "-backups"; !strings.Contains(r.stderr, want) {
		t.Errorf("destroy does not say %q:\n%s", want, r.stderr)
	}
	latest := func(table string) string { // its name
		_, rows, _ := strings.Cut(table, "\n")
		name, _, _ := strings.Cut(rows, " ")
		return name
	}
	if after := s.must(t, "backup", "list").stdout; latest(after) != latest(list) {
		t.Errorf("without the stack the backups are\n%s", after)
	}

	s.editSpec(t, three, four)
	s.editSpec(t, "shards: 3", "shards: 4")
	s.must(t, "up", "--yes")
	r = s.must(t, "backup", "restore", "--latest")
	note(t, "backup restore took %v", r.took.Round(time.Millisecond))
	c = s.strict(t)
	for i, after := range digests(t, c, total) {
		if after != before[i] {
			t.Errorf("of the keys from %d to %d, some are not as they were", i*portion, (i+1)*portion-1)
		}
	}
	if held := s.keys(t, c); held != int64(total) {
		t.Errorf("the new stack has %d keys, want %d", held, total)
	}

	s.step(t, "restore over keys", func(t *testing.T, s *stack) { restoreOverKeys(t, s, c, before) })
	s.step(t, "import and export", func(t *testing.T, s *stack) { importAndExport(t, s, c, total) })
}

// restoreOverKeys gets changed keys back. before are the digests of the backup's keys.
func restoreOverKeys(t *testing.T, s *stack, c *redis.ClusterClient, before []string) {
	inPortions(t, c, 100, func(ctx context.Context, p redis.Pipeliner, i int) { p.Set(ctx, fmt.Sprint("key-", i), "changed", 0) })
	c.Set(t.Context(), "newer", "stays", 0)
	if r := s.run(t, "backup", "restore", "--latest"); r.code != 2 || !strings.Contains(r.stderr, "needs confirmation") {
		t.Errorf("a restore over keys without --yes: exit %d:\n%s", r.code, r.stderr)
	}

	s.must(t, "backup", "restore", "--latest", "--yes")
	if after := digests(t, c, portion); after[0] != before[0] {
		t.Error("the changed keys are not as in the backup")
	}
	if newer, err := c.GetDel(t.Context(), "newer").Result(); newer != "stays" {
		t.Errorf("the newer key is %q: %v", newer, err)
	}
}

// importAndExport takes data from Redis 8 into a cache, through a backup, and on into the cluster, which has total keys.
func importAndExport(t *testing.T, s *stack, c *redis.ClusterClient, total int) {
	old := redisdata.Start(t, program.Redis8(t))
	redisdata.Fill(t, old)
	want := redisdata.Describe(t, old.Client)
	cache := func() redisdata.Contents {
		dir := t.TempDir()
		s.must(t, "redis", "export", "cache", filepath.Join(dir, "dump.rdb"))
		return redisdata.Describe(t, redisdata.Start(t, "redis-server", "--dir", dir).Client)
	}

	s.must(t, "redis", "create", "cache", "--set", "maxmemory-policy=allkeys-lru")
	s.must(t, "redis", "import", "cache", "redis://"+old.Address)
	s.must(t, "backup", "create")
	s.must(t, "backup", "check")
	s.must(t, "redis", "send", "--to", "cache", "SET", "list-100", "changed")
	s.must(t, "backup", "restore", "--at", "0s ago", "--redis", "cache", "--yes")
	want.Equal(t, cache())

	interruptAnImport(t, s, api.DropRedis.Named("cache"), func() {
		s.says(t, 1, "import of Redis server cache", "redis", "delete", "cache", "--yes")
	})
	want.Equal(t, cache())

	interruptAnImport(t, s, api.DropCluster.Named(""), func() { restartClosedMembers(t, s, c) })
	if held := s.keys(t, c); held != int64(total) {
		t.Errorf("after the undo, the cluster has %d keys, want %d", held, total)
	}

	file := filepath.Join(t.TempDir(), "keys.rdb.gz")
	s.must(t, "redis", "export", "cache", file)
	s.must(t, "redis", "import", "--cluster", file, "--yes")
	all := int64(total + len(want) - 1) // one is a library
	if held, greeting := s.keys(t, c), c.FCall(t.Context(), "greet", nil, "you").Val(); held != all || greeting != "hello you" {
		t.Errorf("the cluster has %d keys, want %d; its function returns %q", held, all, greeting)
	}
	if r := s.must(t, "redis", "export", "--cluster", file); !strings.Contains(r.stderr, fmt.Sprintf("Wrote %d keys and 1 library", all)) {
		t.Errorf("the export of the cluster says:\n%s", r.stderr)
	}

	// The file of these keys is small, but they do not fit. The cache would evict its own keys.
	old.FlushAll(t.Context())
	old.Eval(t.Context(), "for i = 1, 100 do redis.call('SET', i, string.rep('x', 1e6)) end", nil)
	if r := s.run(t, "redis", "import", "cache", "redis://"+old.Address, "--yes"); r.code != 1 || !strings.Contains(r.stderr, "nothing was imported") {
		t.Errorf("an import into a cache that is too small: exit %d:\n%s", r.code, r.stderr)
	}
	want.Equal(t, cache())
}

// restartClosedMembers restarts all members of a shard during an import. No client may read from them when they are back.
func restartClosedMembers(t *testing.T, s *stack, c *redis.ClusterClient) {
	shard := s.waitStatus(t, "the controllers answer", func(api.Status) error { return nil }).Redis.Shards[0]
	password := c.Options().Password
	for _, m := range append(shard.Replicas, shard.Primary) {
		_, port, _ := strings.Cut(m.Address, ":")
		unit := s.must(t, "exec", "node/"+m.Node, "--", "sh", "-c", `grep -l "^port $1$" "$0"/redis-*/redis.conf`, api.ServicesDir, port).stdout
		s.must(t, "exec", "node/"+m.Node, "--", "systemctl", "restart", path.Base(path.Dir(unit)))

		member := redis.NewClient(&redis.Options{Addr: m.Address, Username: api.RedisUserApp, Password: password})
		defer member.Close()
		if err := member.Get(t.Context(), "key-1").Err(); !redis.HasErrorPrefix(err, "NOPERM") {
			t.Errorf("after its restart, the member on %s answers with %v", m.Node, err)
		}
	}
}

// interruptAnImport sends the first keys of a file, calls meanwhile, leaves, and waits until the controllers have cleaned up.
func interruptAnImport(t *testing.T, s *stack, into api.DropSubject, meanwhile func()) {
	controllers, err := s.dial()
	if err != nil {
		t.Fatal(err)
	}

	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	keys, send := io.Pipe()
	var importing sync.WaitGroup
	importing.Go(func() {
		if controllers.ImportRedis(ctx, into.Name, func() (io.ReadCloser, error) { return keys, nil }) == nil {
			t.Error("half of a file was imported")
		}
	})

	file := []byte("REDIS0010")
	for i := range 10 * portion {
		file = fmt.Appendf(file, "\x00\x0anew-%06d\x01x", i)
	}
	if _, err := send.Write(file); err != nil {
		t.Fatal(err)
	}
	s.waitStatus(t, "the import writes", func(st api.Status) error {
		if st.Backups.CheckWhole(into) == nil {
			return fmt.Errorf("%+v", st.Operations)
		}
		return nil
	})
	meanwhile()

	leave()
	send.CloseWithError(ctx.Err())
	importing.Wait()
	s.waitStatus(t, "the import is undone", func(st api.Status) error {
		if len(st.Operations) > 0 {
			return fmt.Errorf("%+v", st.Operations)
		}
		return nil
	})
}

// keys returns the number of keys in all primaries.
func (s *stack) keys(t *testing.T, c *redis.ClusterClient) int64 {
	t.Helper()
	n, err := c.DBSize(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// inPortions queues commands for every key, and returns the answers of each portion.
func inPortions(t *testing.T, c *redis.ClusterClient, total int, queue func(context.Context, redis.Pipeliner, int)) [][]redis.Cmder {
	t.Helper()
	var all [][]redis.Cmder
	for first := 0; first < total; first += portion {
		p := c.Pipeline()
		for i := first; i < min(first+portion, total); i++ {
			queue(t.Context(), p, i)
		}
		answers, err := p.Exec(t.Context())
		if err != nil {
			t.Fatalf("keys from %d: %v", first, err)
		}
		all = append(all, answers)
	}
	return all
}

// expiry is when the expiring keys expire.
var expiry = time.Now().Add(24 * time.Hour)

// writeKey writes the i-th key. Types take turns, and every seventh key expires.
func writeKey(ctx context.Context, p redis.Pipeliner, i int) {
	key := fmt.Sprintf("key-%d", i)
	switch i % 10 {
	case 0:
		p.RPush(ctx, key, i, "two", "three")
	case 1:
		p.SAdd(ctx, key, i, i+1)
	case 2:
		p.SAdd(ctx, key, "one")
	case 3:
		p.HSet(ctx, key, "field", i, "\x00\xff", "binary")
	case 4:
		p.ZAdd(ctx, key, redis.Z{Score: float64(i) / 7, Member: "a"}, redis.Z{Score: 1, Member: "b"})
	case 5:
		p.XAdd(ctx, &redis.XAddArgs{Stream: key, ID: "1-1", Values: []any{"field", i}})
	default:
		p.Set(ctx, key, strings.Repeat(fmt.Sprint("value ", i), 1+i%5), 0)
	}
	if i%7 == 0 {
		p.PExpireAt(ctx, key, expiry)
	}
}

// digests returns hashes of all values and their expiry, one for each portion of the keys.
func digests(t *testing.T, c *redis.ClusterClient, total int) []string {
	t.Helper()
	var all []string
	started := time.Now()
	for first := 0; first < total; first += portion {
		hash := sha256.New()
		answers := inPortions(t, c, min(portion, total-first), func(ctx context.Context, p redis.Pipeliner, i int) {
			key := fmt.Sprintf("key-%d", first+i)
			p.Dump(ctx, key)
			p.PExpireTime(ctx, key)
		})
		for _, answer := range slices.Concat(answers...) {
			fmt.Fprint(hash, answer.String())
		}
		all = append(all, fmt.Sprintf("%x", hash.Sum(nil)))
	}
	note(t, "read %d keys in %v", total, time.Since(started).Round(time.Second))
	return all
}
