package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/program"
)

// TestMendLog checks that a real server can read its log again without the hole, and has all its data.
func TestMendLog(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".7")
	s.args = []string{"--aof-use-rdb-preamble", "no"} // redis-check-aof then also reads the files of Valkey
	s.start()
	s.kill()
	_, log, err := storedIn(s.data)
	if err != nil {
		t.Fatal(err)
	}
	const setA, setZero = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n", "*3\r\n$3\r\nSET\r\n$1\r\nz\r\n$4\r\n\x00\x00*\x00\r\n"
	written := "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n" + setA + strings.Repeat("\x00", 5000) + setZero
	if err := os.WriteFile(log, []byte(written), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func() ([]byte, error) {
		return exec.Command("redis-check-aof", filepath.Join(filepath.Dir(log), "appendonly.aof.manifest")).CombinedOutput()
	}
	if out, err := check(); err == nil {
		t.Fatalf("Redis can read a log with a hole:\n%s", out)
	}
	if n, err := redis.MendLog(s.data); n != 1 || err != nil {
		t.Fatalf("MendLog finds %d holes, %v", n, err)
	}
	if out, err := check(); err != nil {
		t.Errorf("Redis cannot read what was mended: %v\n%s", err, out)
	}
	s.start()
	if n, err := s.as(adminCreds).DBSize(t.Context()).Result(); n != 2 || err != nil {
		t.Errorf("it has %d keys, %v, want 2", n, err)
	}
	if left, err := filepath.Glob(filepath.Join(filepath.Dir(log), ".*")); err != nil || len(left) > 0 {
		t.Errorf("it left %v, %v", left, err)
	}
}
