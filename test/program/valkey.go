package program

import (
	"os"
	"testing"

	"devctl/api"
)

// Engine returns the engine that DEVCTL_TEST_ENGINE names. Without it, tests of packages run Redis.
func Engine() api.Engine { return api.Engine(os.Getenv("DEVCTL_TEST_ENGINE")).Stored() }

// RedisServer returns the program of that engine.
func RedisServer(t testing.TB) string {
	t.Helper()
	return Of(t, Engine())
}

// Of returns the program of an engine.
func Of(t testing.TB, engine api.Engine) string {
	t.Helper()
	if engine == api.EngineValkey {
		return Valkey(t)
	}
	return "redis-server"
}

// Valkey returns the path of Debian 13's Valkey. The first call unpacks it into the user's cache.
func Valkey(t testing.TB) string {
	t.Helper()
	return unpacked(t, "valkey", "valkey-tools", "valkey-server", "valkey-check-rdb")
}

// Redis8 is Valkey for Debian 13's Redis, whose files no engine of a stack can load.
func Redis8(t testing.TB) string {
	t.Helper()
	return unpacked(t, "redis", "redis-tools", "redis-server", "redis-check-rdb")
}
