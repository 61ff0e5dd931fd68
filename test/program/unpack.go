package program

import (
	"os"
	"path/filepath"
	"testing"
)

// Alertmanager returns the path of Debian 13's Alertmanager, which stacks run. The first call unpacks it into the user's cache.
func Alertmanager(t testing.TB) string {
	t.Helper()
	const name = "prometheus-alertmanager"
	return unpacked(t, "alertmanager", name, name, name)
}

// unpack fills the folder $0 with the package $1, and lets the command $2 run its program $3. That runs with its own loader,
// because it needs a newer C library than Debian 12 has.
const unpack = `[ ! -x "$0/$2" ] || exit 0
mkdir -p "$0"
cd "$0"
mmdebstrap --quiet --variant=extract --include="$1" trixie packages.tar
tar -xf packages.tar ./usr/bin ./usr/lib
rm packages.tar
[ "$2" = "$3" ] || ln -sf "$3" "usr/bin/$2"
cat >"$2" <<'END'
#!/bin/sh
root=${0%/*}/usr
exec "$root"/lib/*-linux-gnu/ld-linux-*.so.? --library-path "$root"/lib/*-linux-gnu "$root/bin/${0##*/}" "$@"
END
chmod +x "$2"`

// unpacked returns the path of a command from a package of Debian 13. name is that of its folder in the cache.
func unpacked(t testing.TB, name, debianPackage, command, program string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatalf("unpack %s: %v", name, err)
	}

	folder := filepath.Join(cache, "devctl-test-"+name)
	Must(t, "flock", folder+".lock", "sh", "-ec", unpack, folder, debianPackage, command, program)
	return filepath.Join(folder, command)
}
