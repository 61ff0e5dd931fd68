package program

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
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
	return unpacked(t, valkeyServer)
}

// Redis8 is Valkey for Debian 13's Redis, whose files no engine of a stack can load.
func Redis8(t testing.TB) string {
	t.Helper()
	return unpacked(t, redis8Server)
}

var (
	valkeyServer = sync.OnceValues(func() (string, error) { return unpack("valkey") })
	redis8Server = sync.OnceValues(func() (string, error) { return unpack("redis") })
)

func unpacked(t testing.TB, server func() (string, error)) string {
	t.Helper()
	path, err := server()
	if err != nil {
		t.Fatalf("unpack %s: %v", filepath.Base(path), err)
	}
	return path
}

// unpackEngine fills the folder $0 with the engine $1. It runs with its own loader, because it needs a newer C library
// than Debian 12 has.
const unpackEngine = `[ ! -x "$0/$1-server" ] || exit 0
mkdir -p "$0"
cd "$0"
mmdebstrap --quiet --variant=extract --include="$1-tools" trixie packages.tar
tar -xf packages.tar ./usr/bin ./usr/lib
rm packages.tar
ln -sf "$1-check-rdb" "usr/bin/$1-server"
cat >"$1-server" <<'END'
#!/bin/sh
root=${0%/*}/usr
exec "$root"/lib/*-linux-gnu/ld-linux-*.so.? --library-path "$root"/lib/*-linux-gnu "$root/bin/${0##*/}" "$@"
END
chmod +x "$1-server"`

func unpack(engine string) (server string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return engine, fmt.Errorf("find the cache: %w", err)
	}
	folder := filepath.Join(cache, "devctl-test-"+engine)
	_, err = Output("flock", folder+".lock", "sh", "-ec", unpackEngine, folder, engine)
	return filepath.Join(folder, engine+"-server"), err
}
