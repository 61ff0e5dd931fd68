package cluster

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func TestFiles(t *testing.T) {
	t.Parallel()
	spec := api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	files, dirs := Files(spec, 2, api.Identity{Stack: "local", Name: "data-1", Role: api.RoleData, Zone: "a", Address: "198.18.0.101"}, nil)
	for _, f := range files {
		golden := filepath.Join("testdata", filepath.Base(f.Path))
		if *update {
			if err := os.WriteFile(golden, []byte(f.Content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), f.Content); diff != "" {
			t.Errorf("%s (-want +got), rewrite with -update:\n%s", golden, diff)
		}
		if f.Mode != 0o400 || f.UID != redis.UID || f.GID != redis.GID || filepath.Dir(f.Path) != "/etc/devctl/services/redis-2.service" {
			t.Errorf("%s has mode %o and belongs to %d:%d", f.Path, f.Mode, f.UID, f.GID)
		}
	}
	want := []api.File{{Path: "/var/lib/devctl/data/redis-2", Mode: 0o700, UID: redis.UID, GID: redis.GID}}
	if diff := cmp.Diff(want, dirs); diff != "" {
		t.Errorf("directories (-want +got):\n%s", diff)
	}
}

// TestUsers tries what each user may do, on a real server with all slots.
func TestUsers(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".1")
	s.start()
	if _, err := redis.NewClient(s.address, adminCreds).Do(t.Context(), redis.Command{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the cluster serves", func() error {
		return s.as(appCreds).Set(t.Context(), "key", "value", 0).Err()
	})
	if _, err := s.monitor(); err != nil {
		t.Fatal(err)
	}
	cluster := []string{"CLUSTER INFO", "CLUSTER NODES", "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER MYID", "CLUSTER KEYSLOT key"}
	dangerous := []string{"SHUTDOWN NOSAVE", "ACL LIST", "FLUSHALL", "FLUSHDB", "KEYS *", "MONITOR",
		"REPLICAOF NO ONE", "SAVE", "MODULE LIST", "MIGRATE 127.0.0.1 1 key 0 1", "CLIENT KILL TYPE normal", "CLUSTER RESET HARD", "CLUSTER FLUSHSLOTS"}
	election := []string{"CONFIG SET cluster-replica-no-failover yes"}
	data := []string{"GET key", "SET key value", "DEL other", "SCAN 0", "EVAL return\x001 0", "SUBSCRIBE channel"}
	users := []struct {
		creds       redis.Credentials
		may, maynot []string
	}{
		{credentials(api.RedisUserAdmin, api.SecretRedisAdmin),
			slices.Concat(cluster, election, []string{"PING", "INFO", "DBSIZE", "ROLE", "CLUSTER COUNTKEYSINSLOT 1", "CONFIG GET maxmemory", "SLOWLOG GET", "COMMAND COUNT",
				"RESTORE other 0 payload", "FUNCTION RESTORE payload"}),
			slices.Concat(data, dangerous, []string{"CLUSTER DELSLOTS 1", "CLUSTER DELSLOTSRANGE 1 2", "DUMP key", "FUNCTION DUMP", "FUNCTION FLUSH"})},
		{credentials(api.RedisUserReplication, api.SecretRedisReplication),
			[]string{"PING", "REPLCONF capa eof"},
			slices.Concat(data, dangerous, election, cluster, []string{"INFO", "SYNC"})},
		{credentials(api.RedisUserCheck, api.SecretRedisCheck),
			[]string{"PING", "INFO replication", "CLUSTER INFO"},
			slices.Concat(data, dangerous, election, []string{"CLUSTER NODES", "ROLE", "PSYNC ? -1"})},
		{appCreds,
			slices.Concat(data[:5], cluster, []string{"PING", "INFO", "ROLE", "READONLY", "READWRITE", "WAIT 0 1", "COMMAND COUNT", "CLIENT SETNAME me",
				"CLIENT ID", "MULTI", "DISCARD", "SORT key", "HSET h f v", "XADD s * f v", "PUBLISH channel hi", "SPUBLISH channel hi", "OBJECT ENCODING key", "ASKING"}),
			slices.Concat(dangerous, election, []string{"CLUSTER MEET 127.0.0.1 1", "CLUSTER FORGET x", "CLUSTER FAILOVER", "PSYNC ? -1", "CONFIG GET *", "RESTORE x 0 y", "SWAPDB 0 1"})},
		{redis.Credentials{}, []string{}, slices.Concat(data, dangerous, election, cluster, []string{"PING"})},
	}
	for _, u := range users {
		client := goredis.NewClient(&goredis.Options{Addr: s.address, Username: u.creds.User, Password: u.creds.Password, Protocol: 2, DisableIdentity: true})
		defer client.Close()
		do := func(text string) error {
			fields := strings.Fields(text)
			args := make([]any, len(fields))
			for i, f := range fields {
				args[i] = strings.ReplaceAll(f, "\x00", " ")
			}
			return client.Do(t.Context(), args...).Err()
		}
		refused := func(err error) bool {
			return err != nil && (strings.HasPrefix(err.Error(), "NOPERM") || strings.HasPrefix(err.Error(), "NOAUTH"))
		}
		for _, text := range u.may {
			if err := do(text); refused(err) {
				t.Errorf("user %q may not %s: %v", u.creds.User, text, err)
			}
		}
		for _, text := range u.maynot {
			if err := do(text); !refused(err) {
				t.Errorf("user %q may %s: %v", u.creds.User, text, err)
			}
		}
	}
}

func TestTransactionsSurviveARestart(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".1")
	s.start()
	if _, err := redis.Once(t.Context(), s.address, adminCreds, redis.Command{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the cluster takes a transaction", func() error {
		_, err := redis.Once(t.Context(), s.address, appCreds, redis.Command{"MULTI"}, redis.Command{"SET", "{a}1", "x"}, redis.Command{"SET", "{a}2", "x"}, redis.Command{"EXEC"})
		return err
	})
	s.kill()
	s.start()
	if keys, err := s.as(adminCreds).DBSize(t.Context()).Result(); err != nil || keys != 2 {
		t.Errorf("%d of 2 keys are left: %v", keys, err)
	}
	if !Renews("user default reset off sanitize-payload\n"+users("", nil), defaultUser(false)+users("", nil)) {
		t.Error("the members of an older devctl restart for this")
	}
}

// TestBusAsksForNoPassword shows a known weakness, which docs/concepts/security.md explains: a server without any password takes a slot
// of a cluster. All it needs is a connection to the port of the cluster bus.
func TestBusAsksForNoPassword(t *testing.T) {
	t.Parallel()
	network := program.Loopback()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", network+".1")
	s.start()
	if _, err := redis.NewClient(s.address, adminCreds).Do(t.Context(), redis.Command{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}); err != nil {
		t.Fatal(err)
	}
	stranger := exec.Command("redis-server", "--bind", network+".2", "--port", "7101", "--protected-mode", "no", "--save", "", "--dir", t.TempDir(),
		"--cluster-enabled", "yes", "--cluster-announce-ip", network+".2")
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = stranger.Process.Kill()
		_ = stranger.Wait()
	})
	thief := goredis.NewClient(&goredis.Options{Addr: network + ".2:7101", Protocol: 2, DisableIdentity: true})
	defer thief.Close()
	do := func(args ...any) (string, error) { return thief.Do(t.Context(), args...).Text() }
	poll.Until(t, "the stranger answers", func() error {
		_, err := do("CLUSTER", "MEET", network+".1", 7101)
		return err
	})
	poll.Until(t, "the stranger knows the cluster", func() error {
		nodes, err := do("CLUSTER", "NODES")
		if err == nil && !strings.Contains(nodes, "connected 0-16383") {
			err = errors.New(nodes)
		}
		return err
	})
	poll.Until(t, "clients are sent to the stranger", func() error {
		id, err := do("CLUSTER", "MYID")
		if err != nil {
			return err
		}
		if _, err := do("CLUSTER", "SETSLOT", 0, "NODE", id); err != nil {
			return err
		}
		if _, err := do("CLUSTER", "BUMPEPOCH"); err != nil {
			return err
		}
		err = s.as(appCreds).Get(t.Context(), "06S").Err() // a key of slot 0
		if want := "MOVED 0 " + network + ".2:7101"; err == nil || err.Error() != want {
			return fmt.Errorf("the answer is %v, want %s", err, want)
		}
		return nil
	})
}

func TestCheck(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 16 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".1")
	s.start()
	got, err := s.monitor()
	if err != nil {
		t.Fatal(err)
	}
	want := api.RedisInstance{Port: 7101, NodeID: got.NodeID, Role: "primary", State: "fail", Used: max(got.Used, 1), Data: max(got.Data, 1), Direct: true, Copy: api.CopyNone}
	if diff := cmp.Diff(want, got); diff != "" || len(got.NodeID) != 40 {
		t.Errorf("blank member (-want +got):\n%s", diff)
	}
	if _, err := s.local.Check(t.Context(), redis.Credentials{User: api.RedisUserAdmin, Password: "wrong"}); err == nil ||
		err.Error() != "inspect Redis at "+s.address+`: authenticate as "admin": WRONGPASS invalid username-password pair or user is disabled.` {
		t.Errorf("with a wrong password: %v", err)
	}
	s.kill()
	if _, err := s.monitor(); err == nil ||
		err.Error() != "inspect Redis at "+s.address+": dial tcp "+s.address+": connect: connection refused" {
		t.Errorf("of a dead member: %v", err)
	}
	if _, err := (&Local{Address: "127.0.0.1"}).Check(t.Context(), adminCreds); err == nil || err.Error() != "inspect Redis: address 127.0.0.1: missing port in address" {
		t.Errorf("of no address: %v", err)
	}
	s.start()
	s.signal("STOP")
	poll.Until(t, "a hung member times out soon", func() error { // the test itself may be held up
		start := time.Now()
		_, err := s.monitor()
		var timeout interface{ Timeout() bool }
		if !errors.As(err, &timeout) || !timeout.Timeout() {
			t.Fatalf("of a hung member: %v", err)
		}
		if took := time.Since(start); took > 2*redis.AnswerTimeout {
			return fmt.Errorf("it took %v", took)
		}
		return nil
	})
}
