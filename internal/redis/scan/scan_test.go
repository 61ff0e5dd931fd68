package scan_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
	"devctl/internal/redis/scan"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/redisdata"
	"devctl/test/size"
)

// collected is a sink that keeps everything.
type collected struct {
	entries       []rdb.Entry
	losses, notes []string
	afterAdd      func()
}

func (c *collected) Expect(int64)          {}
func (c *collected) Note(text string)      { c.notes = append(c.notes, text) }
func (c *collected) Lose(key, what string) { c.losses = append(c.losses, key+": "+what) }

func (c *collected) Add(e rdb.Entry) error {
	e.Payload = slices.Clone(e.Payload)
	c.entries = append(c.entries, e)
	if c.afterAdd != nil {
		c.afterAdd()
	}
	return nil
}

func parse(t *testing.T, url string) scan.Source {
	t.Helper()
	source, err := scan.Parse(url, "")
	if err != nil {
		t.Fatal(err)
	}
	return source
}

func read(t *testing.T, url string) *collected {
	t.Helper()
	got := new(collected)
	if err := parse(t, url).Read(t.Context(), got); err != nil {
		t.Fatal(err)
	}
	return got
}

// load starts an engine with a file of the entries. It validates each value as deeply as it can.
func (c *collected) load(t *testing.T, engine string) redisdata.Server {
	t.Helper()
	dir := t.TempDir()
	file, err := os.Create(filepath.Join(dir, "dump.rdb"))
	if err != nil {
		t.Fatal(err)
	}
	w := rdb.NewWriter(file)
	for _, e := range c.entries {
		err = errors.Join(err, w.Write(e))
	}
	if err = errors.Join(err, w.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
	return redisdata.Start(t, engine, "--dir", dir, "--sanitize-dump-payload", "yes")
}

// eachVersion runs a test for the engines of stacks and for Redis 8. DEVCTL_TEST_SOURCES adds the paths of other servers.
func eachVersion(t *testing.T, test func(t *testing.T, path string)) {
	long := map[string]func(testing.TB) string{"Valkey": program.Valkey, "Redis 8": program.Redis8}
	for _, path := range filepath.SplitList(os.Getenv("DEVCTL_TEST_SOURCES")) {
		long[path] = func(testing.TB) string { return path }
	}

	t.Run("Redis", func(t *testing.T) {
		t.Parallel()
		test(t, "redis-server")
	})
	for name, path := range long {
		t.Run(name, func(t *testing.T) {
			size.Long(t, "it may have to download the server")
			t.Parallel()
			test(t, path(t))
		})
	}
}

func without(commands ...string) (args []string) {
	for _, command := range commands {
		args = append(args, "--rename-command", command, "")
	}
	return args
}

func TestAllDataArrives(t *testing.T) {
	t.Parallel()
	eachVersion(t, func(t *testing.T, path string) {
		for name, args := range map[string][]string{
			"all commands": without("SYNC", "PSYNC"),
			"few commands": without("SYNC", "PSYNC", "DUMP", "MEMORY", "INFO", "CONFIG", "CLUSTER", "HELLO"),
		} {
			t.Run(name, func(t *testing.T) {
				from := redisdata.Start(t, path, args...)
				redisdata.Fill(t, from)
				from.DB(t, 15).Set(t.Context(), "plain", "in the last database", time.Hour)
				want := redisdata.Describe(t, from.Client, from.DB(t, 15))

				got := read(t, "redis://"+from.Address)
				if len(got.losses) > 0 || len(got.notes) > 0 {
					t.Errorf("losses %q, notes %q", got.losses, got.notes)
				}
				engines := []string{"redis-server"}
				if path != engines[0] {
					engines = append(engines, program.Valkey(t))
				}
				for _, engine := range engines {
					to := got.load(t, engine)
					want.Equal(t, redisdata.Describe(t, to.Client, to.DB(t, 15)))
					checkDetails(t, from, to)
				}
			})
		}
	})
}

// checkDetails compares what only Redis 7.0 and later versions report.
func checkDetails(t *testing.T, from, to redisdata.Server) {
	t.Helper()
	ctx := t.Context()
	if from.PExpireTime(ctx, "expires").Err() != nil {
		return
	}
	if at := to.PExpireTime(ctx, "expires").Val().Milliseconds(); at != redisdata.Expiry.UnixMilli() {
		t.Errorf("the key expires at %d, want %d", at, redisdata.Expiry.UnixMilli())
	}

	counters := func(s redisdata.Server) string {
		info, err := s.XInfoStream(ctx, "stream-100").Result()
		if err != nil {
			t.Fatal(err)
		}
		text := fmt.Sprint(info.EntriesAdded, info.MaxDeletedEntryID, info.RecordedFirstEntryID)
		for _, group := range s.XInfoGroups(ctx, "stream-100").Val() {
			text += fmt.Sprint(" ", group.EntriesRead)
		}
		return text
	}
	if want, got := counters(from), counters(to); got != want {
		t.Errorf("the stream has the counters %s, want %s", got, want)
	}
}

// TestLongStream has more entries, and more pending ones, than one reply.
func TestLongStream(t *testing.T) {
	t.Parallel()
	from := redisdata.Start(t, "redis-server", without("DUMP")...)
	ctx := t.Context()
	p := from.Pipeline()
	for key, entries := range map[string]int{"one page": 5000, "long": 12345, "pending": 17000} {
		for i := range entries {
			p.Do(ctx, "XADD", key, "*", "number", i)
		}
	}
	p.XGroupCreate(ctx, "pending", "group", "0")
	p.Do(ctx, "XREADGROUP", "GROUP", "group", "slow", "COUNT", 5001, "STREAMS", "pending", ">")
	if _, err := p.Exec(ctx); err != nil {
		t.Fatal(err)
	}

	to := read(t, "redis://"+from.Address).load(t, "redis-server")
	redisdata.Describe(t, from.Client).Equal(t, redisdata.Describe(t, to.Client))
}

// TestNewerFeatures uses what a version has. Nothing may be lost without a report.
func TestNewerFeatures(t *testing.T) {
	t.Parallel()
	eachVersion(t, func(t *testing.T, path string) {
		from := redisdata.Start(t, path)
		ctx := t.Context()
		redisdata.Fill(t, from)
		var want []string
		for _, key := range []string{"hash-1", "hash-1000"} {
			if from.HExpire(ctx, key, time.Hour, "member-0").Err() == nil {
				want = append(want, key+": expiry times of fields, in hashes")
			}
		}
		from.Do(ctx, "HEXPIRE", "hash-large", 3600, "FIELDS", 1, "field") // it keeps the new encoding
		from.Do(ctx, "HPERSIST", "hash-large", "FIELDS", 1, "field")
		from.Do(ctx, "XNACK", "stream-100", "busy", "FAIL", "IDS", 1, "4-1")
		pending := from.XPending(ctx, "stream-100", "busy").Val().Count
		hashes := from.HGetAll(ctx, "hash-1000").Val()
		for key, command := range map[string][]any{"vectors": {"VADD", "vectors", "VALUES", 2, 1, 2, "a"}, "array": {"ARSET", "array", 0, "a"}} {
			if from.Do(ctx, command...).Err() == nil {
				want = append(want, key+": keys of the type "+from.Type(ctx, key).Val())
			}
		}
		t.Logf("the server has %q", want)

		got := read(t, "redis://"+from.Address)
		if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got.losses))); diff != "" {
			t.Errorf("the losses differ (-want +got):\n%s", diff)
		}
		to := got.load(t, "redis-server")
		if diff := cmp.Diff(hashes, to.HGetAll(ctx, "hash-1000").Val()); diff != "" {
			t.Errorf("the hash differs (-want +got):\n%s", diff)
		}
		claim := &redis.XAutoClaimArgs{Stream: "stream-100", Group: "busy", Consumer: "next", Start: "0", Count: 100}
		claimed, _, err := to.XAutoClaimJustID(ctx, claim).Result()
		if err != nil || int64(len(claimed)) != pending-1 { // one was deleted
			t.Errorf("%d of %d pending entries can be claimed: %v", len(claimed), pending, err)
		}
	})
}

func TestOneDatabase(t *testing.T) {
	t.Parallel()
	from := redisdata.Start(t, "redis-server")
	for _, db := range []int{0, 3} {
		from.DB(t, db).Set(t.Context(), fmt.Sprint("in ", db), "", 0)
	}

	for path, other := range map[string]string{"0": "3", "3": "0"} {
		got := read(t, "valkey://"+from.Address+"/"+path)
		if len(got.entries) != 1 || string(got.entries[0].Key) != "in "+path || fmt.Sprint(got.entries[0].DB) != path {
			t.Errorf("/%s gives %+v", path, got.entries)
		}
		if len(got.notes) != 1 || !strings.Contains(got.notes[0], "also has keys in database "+other) {
			t.Errorf("/%s gives the notes %q", path, got.notes)
		}
	}
}

func TestCluster(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	var members []redisdata.Server
	for i, slots := range [][2]int{{0, 8191}, {8192, 16383}} {
		m := redisdata.Start(t, "redis-server", "--cluster-enabled", "yes")
		members = append(members, m)
		host, _, _ := net.SplitHostPort(m.Address)
		first, port, _ := net.SplitHostPort(members[0].Address)
		err := errors.Join(m.ConfigSet(ctx, "cluster-announce-ip", host).Err(), m.Do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err(),
			m.ClusterAddSlotsRange(ctx, slots[0], slots[1]).Err(), m.ClusterMeet(ctx, first, port).Err(), m.FunctionLoad(ctx, redisdata.Library).Err())
		if err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the cluster takes writes", func() error {
		return errors.Join(members[0].Set(ctx, "b", "first", 0).Err(), members[1].Set(ctx, "a", "second", 0).Err())
	})

	url := "redis://" + members[0].Address
	to := read(t, url).load(t, "redis-server")
	redisdata.Describe(t, members[0].Client, members[1].Client).Equal(t, redisdata.Describe(t, to.Client))

	moving := &collected{afterAdd: func() { members[0].ClusterDelSlots(ctx, 1) }}
	members[0].ConfigSet(ctx, "cluster-require-full-coverage", "no")
	if err := parse(t, url).Read(ctx, moving); err == nil || !strings.Contains(err.Error(), "keys may be missing") {
		t.Errorf("a change of slots gives %v", err)
	}
}

func TestFailures(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	from := redisdata.Start(t, "redis-server", "--user", "reader", "on", ">secret", "~*", "+@read", "+@connection",
		"--user", "limited", "on", ">secret", "~own:*", "+@all")
	from.Eval(ctx, "for i = 1, 10000 do redis.call('SET', i, i) end", nil)

	source, _ := scan.Parse("redis://reader@"+from.Address, "secret")
	got := new(collected)
	if err := source.Read(ctx, got); err != nil || len(got.entries) != 10000 || len(got.notes) != 1 {
		t.Errorf("a user who only reads gets %d keys and the notes %q: %v", len(got.entries), got.notes, err)
	}

	for url, want := range map[string]string{
		"redis://reader:not-secret@": "WRONGPASS",
		"redis://limited:secret@":    "NOPERM",
	} {
		err := parse(t, url+from.Address).Read(ctx, new(collected))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s gives %v, want %s", url, err, want)
		}
	}

	from.Do(ctx, "ACL", "SETUSER", "default", "resetpass", ">secret")
	if err := parse(t, "redis://"+from.Address).Read(ctx, new(collected)); err == nil || !strings.Contains(err.Error(), "needs a password") {
		t.Errorf("no password gives %v", err)
	}

	interrupted, interrupt := context.WithCancel(ctx)
	defer interrupt()
	if err := source.Read(interrupted, &collected{afterAdd: interrupt}); !errors.Is(err, context.Canceled) {
		t.Errorf("an interruption gives %v", err)
	}

	stopping := new(collected)
	stopping.afterAdd = func() {
		stopping.afterAdd = nil
		from.ShutdownNoSave(ctx)
	}
	if err := source.Read(ctx, stopping); err == nil {
		t.Errorf("a server that stops gives %d keys and no error", len(stopping.entries))
	}
}

func TestParseShowsNoPassword(t *testing.T) {
	t.Parallel()
	for _, url := range []string{
		"redis://:sec#ret@host", "redis://:sec/ret@host", "redis://:sec%ret@host", "redis://:1?sec@host", "https://:secret@host",
		"redis://:secret@host/first", "redis://:secret@host/-1", "redis://:secret@host?unknown=1",
	} {
		if _, err := scan.Parse(url, ""); err == nil || strings.Contains(err.Error(), "sec") {
			t.Errorf("%s gives %v", url, err)
		}
	}
}

func TestEmptySource(t *testing.T) {
	t.Parallel()
	if got := read(t, "redis://"+redisdata.Start(t, "redis-server").Address); len(got.entries)+len(got.notes) > 0 {
		t.Errorf("it has %+v", got)
	}
}
