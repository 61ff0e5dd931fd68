package sentinel

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestServer runs a Redis server on request. It must obey its limits, keep its data when it is killed, and let clients do only
// what is theirs.
func TestServer(t *testing.T) {
	t.Parallel()
	hash := sha256.Sum256([]byte("geheim"))
	spec := api.RedisServer{Name: "cache", Port: 30000, Memory: 4 << 20, Hash: hex.EncodeToString(hash[:]), NoScripts: true}
	dir, address := t.TempDir(), program.Loopback()+".1"
	conf := filepath.Join(dir, "server.conf")
	text := strings.Replace(MemberConfig(spec, address+":6379").Content, serverData, dir, 1)
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	client := goredis.NewClient(&goredis.Options{Addr: address + ":6379", Password: "geheim", Protocol: 2, DisableIdentity: true})
	defer client.Close()
	start := func() *exec.Cmd {
		server := exec.Command(program.RedisServer(t), conf, "--logfile", filepath.Join(dir, "log"))
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = server.Process.Kill()
			_ = server.Wait()
		})
		poll.Until(t, "it answers", func() error { return client.Ping(t.Context()).Err() })
		return server
	}
	server := start()
	if err := client.Set(t.Context(), "key", "value", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if err := client.Set(t.Context(), "large", strings.Repeat("x", 5<<20), 0).Err(); err == nil || !strings.HasPrefix(err.Error(), "OOM ") {
		t.Errorf("it takes more than its memory: %v", err)
	}
	if err := server.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = server.Wait()
	start()
	if got, err := client.Get(t.Context(), "key").Result(); got != "value" || err != nil {
		t.Errorf("after a kill, the key has %q: %v", got, err)
	}

	for _, allowed := range []string{"CONFIG GET maxmemory", "INFO", "KEYS *", "DBSIZE", "CLIENT LIST", "SLOWLOG GET", "MEMORY USAGE key", "SCAN 0", "FLUSHALL"} {
		if err := client.Do(t.Context(), words(allowed)...).Err(); err != nil {
			t.Errorf("%s: %v", allowed, err)
		}
	}
	for _, refused := range []string{
		"CONFIG SET maxmemory 0", "CONFIG REWRITE", "REPLICAOF 127.0.0.1 1", "SLAVEOF 127.0.0.1 1", "MIGRATE 127.0.0.1 1 key 0 1", "MODULE LIST",
		"DEBUG SLEEP 0", "SHUTDOWN NOSAVE", "ACL LIST", "ACL WHOAMI", "ACL SETUSER x", "SAVE", "BGREWRITEAOF", "SYNC", "PSYNC ? -1", "FAILOVER",
		"EVAL return 0", "EVAL_RO return 0", "FUNCTION LOAD x", "FUNCTION RESTORE x", "SCRIPT LOAD x", "RESTORE key 0 x",
	} {
		if err := client.Do(t.Context(), words(refused)...).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM ") && !strings.HasPrefix(err.Error(), "ERR DEBUG command not allowed") {
			t.Errorf("%s is not refused: %v", refused, err)
		}
	}
	stranger := goredis.NewClient(&goredis.Options{Addr: address + ":6379", Protocol: 2, DisableIdentity: true})
	defer stranger.Close()
	if err := stranger.Ping(t.Context()).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH ") {
		t.Errorf("without a password: %v", err)
	}
}

func words(text string) []any {
	var out []any
	for word := range strings.FieldsSeq(text) {
		out = append(out, word)
	}
	return out
}
