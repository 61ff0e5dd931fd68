package rediscmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/test/redisdata"
)

func TestRedisWithAnOperatorsFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "alice.json")
	clitest.NewWorld(t).Run("access", "grant", "alice", "--role", "operator", "--file", file).Want(t, 0)

	w := clitest.NewWorld(t)
	w.Env.Outputs = nil // she has no state
	w.Cluster.Holding = map[string]api.RedisUsage{"cache": {Memory: 64 << 20}}
	w.Cluster.Shards = []string{string(redisdata.File("REDIS0010\x00\x01a\x01b"))}
	run := func(command string) clitest.Result {
		return w.Run(append([]string{"--access", file, "redis"}, strings.Fields(command)...)...)
	}

	dump := filepath.Join(t.TempDir(), "cache.rdb")
	run("export cache "+dump).Want(t, 0, "Wrote 1 key")
	run("import cache "+dump).Want(t, 0, "Imported 1 key")
	run("connect other PING").Want(t, 1, "there is no Redis server other")

	w.Cluster.ServerPort = fakeRedis(t)
	w.Env.Outputs = clitest.EngineOutputs(clitest.Outputs())
	w.Env.Outputs["redis"] = engine.Output{Value: map[string]any{"address": "127.0.0.1"}}
	w.Run("redis", "create", "cache").Want(t, 0)
	run("connect cache PING").Want(t, 1, "the fake relays nothing")
}
