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
	folder, err := valkeyFolder()
	if err != nil {
		t.Fatalf("unpack Valkey: %v", err)
	}
	return filepath.Join(folder, "valkey-server")
}

// unpackValkey fills the folder $0. Valkey runs with its own loader, because it needs a newer C library than Debian 12 has.
const unpackValkey = `[ ! -x "$0/valkey-server" ] || exit 0
mkdir -p "$0"
cd "$0"
mmdebstrap --quiet --variant=extract --include=valkey-tools trixie packages.tar
tar -xf packages.tar ./usr/bin ./usr/lib
rm packages.tar
ln -sf valkey-check-rdb usr/bin/valkey-server
cat >valkey-server <<'END'
#!/bin/sh
root=${0%/*}/usr
exec "$root"/lib/*-linux-gnu/ld-linux-*.so.? --library-path "$root"/lib/*-linux-gnu "$root/bin/valkey-server" "$@"
END
chmod +x valkey-server`

var valkeyFolder = sync.OnceValues(func() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find the cache: %w", err)
	}
	folder := filepath.Join(cache, "devctl-test-valkey")
	_, err = Output("flock", folder+".lock", "sh", "-ec", unpackValkey, folder)
	return folder, err
})
