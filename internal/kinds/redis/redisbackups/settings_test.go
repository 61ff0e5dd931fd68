package redisbackups_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
	"devctl/test/program"
	"devctl/test/redisdata"
	"devctl/test/size"
)

const managerPassword = "the manager's password"

// startServer runs an engine with the configuration that nodes give a server.
func startServer(t *testing.T, s api.RedisServer) redisdata.Server {
	t.Helper()
	s.Name = "cache"
	s.Memory = 64 << 20
	s.Open = true
	s.Manager = api.HashOf(managerPassword)
	config := regexp.MustCompile(`(?m)^dir .*$`).ReplaceAllString(sentinel.Server(s, "").Files[0].Content, "")
	return redisdata.Start(t, program.Of(t, s.Engine), "--include", writeFile(t, "server.conf", config))
}

func writeFile(t *testing.T, name, content string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func eachEngine(t *testing.T, test func(*testing.T, api.Engine)) {
	for _, engine := range []api.Engine{api.EngineRedis, api.EngineValkey} {
		t.Run(string(engine), func(t *testing.T) {
			if engine == api.EngineValkey {
				size.Long(t, "it may have to download Valkey")
			}
			t.Parallel()
			test(t, engine.Stored())
		})
	}
}

// TestEachSettingKeepsItsData takes each type and encoding through a backup, a check by the engine, and a restore.
func TestEachSettingKeepsItsData(t *testing.T) {
	t.Parallel()
	servers := map[string]api.RedisServer{
		"durable": {Durable: true},
		"events":  {Settings: api.RedisSettings{Events: "AKE"}},
	}
	_, allowed, _ := strings.Cut(new(api.RedisSettings).Set(api.RedisEviction, "?").Error(), "one of ")
	for policy := range strings.SplitSeq(allowed, ", ") {
		servers[policy] = api.RedisServer{Settings: api.RedisSettings{Eviction: policy}}
	}
	if _, found := servers["allkeys-lru"]; !found {
		t.Fatalf("the policies are %q", allowed)
	}

	eachEngine(t, func(t *testing.T, engine api.Engine) {
		for name, spec := range servers {
			t.Run(name, func(t *testing.T) {
				spec.Engine = engine
				from := startServer(t, spec)
				redisdata.Fill(t, from)
				from.DB(t, 15).Set(t.Context(), "plain", "in the last database", time.Hour)
				want := redisdata.Describe(t, from.Client, from.DB(t, 15))

				file, dump := backUp(t, from)
				if keys := int64(len(want) - 1); file.Keys != keys || file.Unchecked != "" { // one is a library
					t.Errorf("the backup has %+v, want %d keys", file, keys)
				}

				dir := filepath.Dir(writeFile(t, "dump.rdb", dump))
				checked := redisdata.Start(t, program.Of(t, engine), "--dir", dir, "--sanitize-dump-payload", "yes")
				want.Equal(t, redisdata.Describe(t, checked.Client, checked.DB(t, 15)))

				to := startServer(t, spec)
				restore(t, to, dump, false)
				want.Equal(t, redisdata.Describe(t, to.Client, to.DB(t, 15)))
			})
		}
	})
}

// backUp stores an encrypted backup of a server, and reads it again.
func backUp(t *testing.T, from redisdata.Server) (file backup.File, dump string) {
	t.Helper()
	ctx := t.Context()
	dir := backup.Dir(t.TempDir())
	d, err := backup.NewDraft(dir, backup.Name(time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	d.Key = "the key"
	file, err = d.WriteEncrypted(ctx, func() (io.ReadCloser, error) {
		return redis.Copy(ctx, from.Address, sentinel.Manager(managerPassword))
	})
	if err != nil {
		t.Fatal(err)
	}
	d.Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}, File: file}}
	if err := d.Finish(ctx); err != nil {
		t.Fatal(err)
	}

	open, err := backup.CheckStored(ctx, dir, d.Name, backup.ServerPart.Named("cache"), func(string) (string, error) { return d.Key, nil })
	if err != nil {
		t.Fatal(err)
	}
	stored, err := open(0)
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Close()
	data, err := io.ReadAll(stored)
	if err != nil {
		t.Fatal(err)
	}
	return file, string(data)
}

func restore(t *testing.T, to redisdata.Server, dump string, replace bool) {
	t.Helper()
	r := redis.Restorer{Creds: sentinel.Manager(managerPassword), Replace: replace, Restored: func(int) {}}
	r.Primary = func(context.Context) (string, error) { return to.Address, nil }
	if err := r.Restore(t.Context(), strings.NewReader(dump)); err != nil {
		t.Fatal(err)
	}
}

func TestRestoreOverKeys(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startServer(t, api.RedisServer{})
	s.Set(ctx, "changed", "old", 0)
	s.Set(ctx, "large", strings.Repeat("x", 20<<20), 0)
	s.FunctionLoad(ctx, redisdata.Library)
	_, dump := backUp(t, s)
	const expired = "\xfc\x01\x00\x00\x00\x00\x00\x00\x00\x00\x07renewed\x03old"
	dump = string(redisdata.File(dump[:len(dump)-9] + expired))

	s.Del(ctx, "changed")
	s.RPush(ctx, "changed", "new")
	s.MSet(ctx, "added", "new", "renewed", "new")
	s.FunctionLoadReplace(ctx, strings.Replace(redisdata.Library, "hello", "bye", 1))
	restore(t, s, dump, true)

	for key, want := range map[string]string{"changed": "old", "added": "new", "renewed": "new"} {
		if got, err := s.Get(ctx, key).Result(); got != want {
			t.Errorf("%s is %q, want %q: %v", key, got, want, err)
		}
	}
	if got := s.FCall(ctx, "greet", nil, "you").Val(); got != "hello you" {
		t.Errorf("the function returns %q", got)
	}
}
