package rediscmd_test

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup/rdb"
	"devctl/internal/base/version"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/test/redisdata"
)

// importing returns a world with an empty server named cache, and an empty cluster.
func importing(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Cluster.Holding = map[string]api.RedisUsage{"cache": {Memory: 64 << 20}, "": {Memory: 64 << 20}}
	return w
}

// load starts Redis with a file.
func load(t *testing.T, file []byte) redisdata.Server {
	t.Helper()
	return redisdata.Start(t, "redis-server", "--dir", filepath.Dir(write(t, file)))
}

func write(t *testing.T, file []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func save(t *testing.T, s redisdata.Server) []byte {
	t.Helper()
	err := s.Save(t.Context()).Err()
	file, unread := os.ReadFile(filepath.Join(s.Dir, "dump.rdb"))
	if err = errors.Join(err, unread); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestImportAndExport(t *testing.T) {
	t.Parallel()
	from := redisdata.Start(t, "redis-server", "--maxmemory-policy", "allkeys-lru")
	redisdata.Fill(t, from)
	from.DB(t, 2).Set(t.Context(), "second", "database", 0)
	want := redisdata.Describe(t, from.Client, from.DB(t, 2))

	w := importing(t)
	w.Cluster.Shards = []string{string(save(t, from))}
	zipped := filepath.Join(t.TempDir(), "cache.rdb.gz")
	w.Run("redis", "export", "cache", zipped).Want(t, 0, "keys and 1 library of functions to "+zipped)
	w.Session.Streams.In = strings.NewReader(w.Run("redis", "export", "cache").Want(t, 0).Out)

	for _, source := range []string{"redis://" + from.Address, filepath.Join(from.Dir, "dump.rdb"), zipped, "-"} {
		w.Cluster.Imported = nil
		w.Run("redis", "import", "cache", source).Want(t, 0, "keys and 1 library of functions into Redis server cache.")
		to := load(t, w.Cluster.Imported["cache"])
		want.Equal(t, redisdata.Describe(t, to.Client, to.DB(t, 2)))
	}
	if left, _ := filepath.Glob(filepath.Join(w.Environ["DEVCTL_HOME"], "import-*")); len(left) > 0 {
		t.Errorf("the imports have left %q", left)
	}
}

func TestExportJoinsShards(t *testing.T) {
	t.Parallel()
	w := importing(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	shard := redisdata.Start(t, "redis-server")
	for _, key := range []string{"a", "b", "c"} {
		shard.FlushAll(t.Context())
		shard.Set(t.Context(), key, key, 0)
		shard.FunctionLoadReplace(t.Context(), strings.ReplaceAll(redisdata.Library, "hello", map[bool]string{true: "bye", false: "hello"}[key == "c"]))
		w.Cluster.Shards = append(w.Cluster.Shards, string(save(t, shard)))
	}

	path := filepath.Join(t.TempDir(), "cluster.rdb")
	w.Run("redis", "export", "--cluster", path).Want(t, 0, "Wrote 3 keys and 1 library", "different versions of the library greetings")
	whole, _ := os.ReadFile(path)
	if got := redisdata.Describe(t, load(t, whole).Client); len(got) != 4 || got["library greetings"] != redisdata.Library {
		t.Errorf("the file has %q", got)
	}

	w.Cluster.Shards[2] = w.Cluster.Shards[2][:100]
	w.Run("redis", "export", "--cluster", path).Want(t, 1, "export the Redis Cluster: shard 3")
	if after, _ := os.ReadFile(path); !bytes.Equal(after, whole) {
		t.Error("a failed export has changed the file")
	}
	if _, err := rdb.Count(strings.NewReader(w.Run("redis", "export", "--cluster").Want(t, 1).Out)); err == nil {
		t.Error("the output of a failed export passes for a file")
	}
}

func TestImportAsksIfTheTargetHasKeys(t *testing.T) {
	t.Parallel()
	w := importing(t)
	w.Cluster.Holding["cache"] = api.RedisUsage{Keys: 2, Memory: 64 << 20}
	file := write(t, redisdata.File("REDIS0010\x00\x01a\x01b\xfc\x01\x00\x00\x00\x00\x00\x00\x00\x00\x03old\x01b"))

	w.Run("redis", "import", "cache", file).Want(t, cmdutil.ExitUsage, "needs confirmation")
	w.Terminal("no")
	w.Run("redis", "import", "cache", file).Want(t, 130, "which has 2 keys? Keys with the same names are replaced")
	if w.Cluster.Imported != nil {
		t.Fatal("it has imported without a yes")
	}

	w.Terminal("yes")
	w.Cluster.NodeVersions = map[string]string{"main-1": version.Last}
	w.Run("redis", "import", "cache", file).Want(t, 1, "main-1 still runs devctl "+version.Last)
	if w.Cluster.Imported != nil {
		t.Fatal("it has replaced keys that the controllers do not save")
	}

	w.Terminal("yes")
	w.Cluster.NodeVersions = nil
	w.Run("redis", "import", "cache", file).Want(t, 0, "Imported 1 key into", "Left out 1 key that had expired.", "backup restore replaced --redis cache")
}

func TestImportLosesNothingInSilence(t *testing.T) {
	t.Parallel()
	from := redisdata.Start(t, "redis-server")
	from.Set(t.Context(), "first", "", 0)
	from.DB(t, 1).Set(t.Context(), "job", "", 0)
	url := "redis://" + from.Address
	const loss = `keys in database 1, which the target does not have: "job"`

	w := importing(t)
	w.Run("redis", "import", "--cluster", url).Want(t, 1, "nothing was imported", loss, "next: add --partial")
	if w.Cluster.Imported != nil {
		t.Fatal("it has imported a part")
	}
	w.Run("redis", "import", "--cluster", url, "--partial").Want(t, 0, "Imported 1 key into the Redis Cluster", "left out "+loss)

	w.Run("redis", "import", "--cluster", url+"/1").Want(t, 0, "are now in database 0", "also has keys in database 0")
	if got := redisdata.Describe(t, load(t, w.Cluster.Imported[""]).Client); len(got) != 1 || got["0/job"] == "" {
		t.Errorf("the cluster gets %q", got)
	}
}

func TestImportRefuses(t *testing.T) {
	t.Parallel()
	good := redisdata.File("REDIS0010\x00\x01a\x01b")
	const byURL = "next: import from the running server"
	for name, c := range map[string]struct {
		args    string
		file    []byte
		prepare func(*clitest.World)
		code    int
		want    string
	}{
		"Redis 8":        {file: redisdata.File("REDIS0012"), want: byURL},
		"Valkey 9":       {file: redisdata.File("VALKEY080"), want: byURL},
		"a module":       {file: redisdata.File("REDIS0010\x07\x01a"), want: byURL},
		"half a file":    {file: good[:len(good)-3], want: "nothing was imported: the file is incomplete"},
		"an empty file":  {file: []byte{}, want: "the file is incomplete"},
		"a damaged file": {file: bytes.Replace(good, []byte("b"), []byte("c"), 1), want: "its checksum is wrong"},
		"another file":   {file: []byte("SET greeting hello\n"), want: "this is not a file of Redis data"},
		"no file":        {args: "cache missing.rdb", want: "no such file"},
		"another scheme": {args: "cache https://:secret@127.0.0.1", code: cmdutil.ExitUsage, want: "must start with redis://"},
		"no scheme":      {args: "cache :secret@127.0.0.1:1", code: cmdutil.ExitUsage, want: "must start with redis://"},
		"no name":        {args: "redis://:secret@127.0.0.1:1", code: cmdutil.ExitUsage, want: "FILE"},
		"another order":  {args: "redis://:secret@127.0.0.1:1 cache", code: cmdutil.ExitUsage, want: "must come first"},
		"both targets":   {args: "--cluster cache redis://:secret@127.0.0.1:1", code: cmdutil.ExitUsage},
		"no source":      {args: "cache redis://:secret@127.0.0.1:1", want: "connect to 127.0.0.1:1"},
		"too little memory": {file: redisdata.File("REDIS0010" + strings.Repeat("\x00\x01a\x01b", 100000)),
			want:    "next: run devctl redis update cache --memory 8MiB",
			prepare: func(w *clitest.World) { w.Cluster.Holding["cache"] = api.RedisUsage{Memory: 2 << 20} }},
		"evictions": {file: good, want: "next: run devctl redis update cache --memory 128MiB", prepare: func(w *clitest.World) {
			w.Cluster.RefuseImport = &api.Error{Status: http.StatusInsufficientStorage, Message: "it has evicted 3 keys"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := importing(t)
			if c.file != nil {
				c.args = "cache " + write(t, c.file)
			}
			if c.prepare != nil {
				c.prepare(w)
			}

			said := w.Run(strings.Fields("redis import "+c.args)...).Want(t, max(c.code, 1), c.want).Err
			if strings.Contains(said, "secret") || w.Cluster.Imported != nil {
				t.Errorf("it has imported %q, and says:\n%s", w.Cluster.Imported, said)
			}
		})
	}
}

func TestImportLeavesRoomForPresentKeys(t *testing.T) {
	t.Parallel()
	from := redisdata.Start(t, "redis-server")
	from.Set(t.Context(), "large", strings.Repeat("x", 30<<20), 0) // a file has it in less than 1 MiB
	file := write(t, save(t, from))

	for _, target := range []string{"cache", "--cluster"} {
		w := importing(t)
		run := func(used, memory int64, flags ...string) clitest.Result {
			usage := api.RedisUsage{Keys: 2, Used: used << 20, Memory: memory << 20}
			w.Cluster.Holding = map[string]api.RedisUsage{"cache": usage, "": usage}
			return w.Run(append([]string{"redis", "import", target, file, "--yes", "--no-backup"}, flags...)...)
		}

		run(40, 64).Want(t, 1, "nothing was imported", "already uses 40", "could evict keys", "add --allow-full")
		run(1, 16, "--allow-full").Want(t, 1, "nothing was imported", "needs at least 30")
		if w.Cluster.Imported != nil {
			t.Fatalf("%s: it has imported keys that do not fit", target)
		}
		run(30, 64).Want(t, 0, "Imported 1 key")
		run(40, 64, "--allow-full").Want(t, 0, "Imported 1 key")
	}
}
