package rdb_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
)

// server starts a real redis-server that listens on a socket in its own folder.
func server(t *testing.T, args ...string) (client *redis.Client, dir string) {
	t.Helper()
	return serverOf(t, "redis-server", args...)
}

func serverOf(t *testing.T, program string, args ...string) (client *redis.Client, dir string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "rdb-*") // the path of a socket has at most 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "redis.sock")
	cmd := exec.Command(program, append([]string{
		"--port", "0", "--unixsocket", socket, "--dir", dir, "--save", "", "--enable-debug-command", "yes", "--logfile", filepath.Join(dir, "log"),
	}, args...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	client = redis.NewClient(&redis.Options{Network: "unix", Addr: socket, Protocol: 2, DisableIdentity: true, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = client.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for client.Ping(ctx).Err() != nil {
		select {
		case <-ctx.Done():
			log, _ := os.ReadFile(filepath.Join(dir, "log"))
			t.Fatalf("redis-server does not answer:\n%s", log)
		case <-time.After(20 * time.Millisecond):
		}
	}
	return client, dir
}

const library = `#!lua name=greetings
redis.register_function('greet', function(keys, args) return 'hello ' .. args[1] end)`

// fill writes keys of every type, in every encoding that Redis has for the type.
func fill(t *testing.T, c *redis.Client) {
	t.Helper()
	ctx := t.Context()
	p := c.Pipeline()
	for _, key := range []string{"", "plain", "12", "-12", "300", "-300", "70000", "-70000", "5000000000", "binary \x00\xff\r\n", strings.Repeat("long ", 50),
		strings.Repeat("\x01", 3000), strings.Repeat("0123456789abcdef", 5000)} {
		p.Set(ctx, key, "value of "+key, 0)
	}
	for i, value := range []string{"", "7", "-700", "70000", "123456789012", strings.Repeat("a", 200), strings.Repeat("b", 3<<20)} {
		p.Set(ctx, fmt.Sprint("string-", i), value, 0)
	}
	p.Set(ctx, "expires", "later", time.Hour)
	p.Set(ctx, "expires soon", "sooner", time.Millisecond)
	for _, size := range []int{1, 100, 1000} {
		for i := range size {
			member := fmt.Sprintf("member-%d", i)
			p.RPush(ctx, fmt.Sprint("list-", size), member)
			p.SAdd(ctx, fmt.Sprint("set-", size), member)
			p.SAdd(ctx, fmt.Sprint("numbers-", size), i*70000)
			p.HSet(ctx, fmt.Sprint("hash-", size), member, i)
			p.ZAdd(ctx, fmt.Sprint("sorted-", size), redis.Z{Score: float64(i) / 3, Member: member})
			p.XAdd(ctx, &redis.XAddArgs{Stream: fmt.Sprint("stream-", size), ID: fmt.Sprintf("%d-1", i+1), Values: []any{"field", member}})
		}
	}
	p.RPush(ctx, "list-large", strings.Repeat("c", 100000), strings.Repeat("0123456789", 2000), "small")
	p.HSet(ctx, "hash-large", "field", strings.Repeat("d", 100000))
	p.ZAdd(ctx, "sorted-large", redis.Z{Score: 1, Member: strings.Repeat("e", 100000)})
	p.XGroupCreate(ctx, "stream-100", "idle", "$")
	p.XGroupCreate(ctx, "stream-100", "busy", "0")
	p.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "busy", Consumer: "one", Streams: []string{"stream-100", ">"}, Count: 30})
	p.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "busy", Consumer: "two", Streams: []string{"stream-100", ">"}, Count: 5})
	p.XAck(ctx, "stream-100", "busy", "1-1", "2-1")
	p.XDel(ctx, "stream-100", "3-1", "100-1")
	p.XGroupCreateMkStream(ctx, "stream-empty", "waiting", "$")
	p.FunctionLoad(ctx, library)
	if _, err := p.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
		t.Fatal(err)
	}
}

// saved returns the content of the file that the server writes.
func saved(t *testing.T, c *redis.Client, dir string) []byte {
	t.Helper()
	if err := c.Save(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, "dump.rdb"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// restore sends every entry to the server, and returns how many keys there were.
func restore(t *testing.T, c *redis.Client, data []byte) (keys int64) {
	t.Helper()
	file := rdb.NewReader(bytes.NewReader(data))
	for {
		e, err := file.Next()
		switch {
		case errors.Is(err, io.EOF):
			return keys
		case err != nil:
			t.Fatal(err)
		case e.Key == nil:
			err = c.FunctionRestore(t.Context(), string(e.Payload)).Err()
		default:
			keys++
			err = c.Do(t.Context(), "RESTORE", e.Key, e.Expires, e.Payload, "ABSTTL").Err()
		}
		if err != nil {
			t.Fatalf("restore %.40q: %v", e.Key, err)
		}
	}
}

// about returns facts about the server's data that a digest does not cover.
func about(t *testing.T, c *redis.Client) map[string]string {
	t.Helper()
	out := map[string]string{"digest": c.Do(t.Context(), "DEBUG", "DIGEST").String()}
	keys, err := c.Keys(t.Context(), "*").Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		out[key] = fmt.Sprint(c.ObjectEncoding(t.Context(), key).Val(), " until ", c.PExpireTime(t.Context(), key).Val())
		if strings.HasPrefix(key, "stream") {
			out[key] += c.Do(t.Context(), "XINFO", "STREAM", key, "FULL", "COUNT", "0").String()
		}
	}
	out["functions"] = c.Do(t.Context(), "FUNCTION", "LIST", "WITHCODE").String()
	return out
}

// TestRestore moves all data of a real Redis to another one, in different encodings.
func TestRestore(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"as by default": nil,
		"uncompressed":  {"--rdbcompression", "no"},
		"never small":   {"--hash-max-listpack-entries", "0", "--zset-max-listpack-entries", "0", "--set-max-intset-entries", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, dir := server(t, args...)
			fill(t, from)
			data := saved(t, from, dir)
			to, _ := server(t, args...)
			keys := restore(t, to, data)
			from.Get(t.Context(), "expires soon") // this deletes it; the digest would include the expired key
			if diff := cmp.Diff(about(t, from), about(t, to)); diff != "" {
				t.Errorf("the data differs (-written +restored):\n%.4000s", diff)
			}
			if counted, err := rdb.Count(bytes.NewReader(data)); counted != keys || keys < 40 || err != nil {
				t.Errorf("%d keys were restored and %d counted: %v", keys, counted, err)
			}
		})
	}
}

// TestDamage changes and cuts a file at every place. None of the results may pass for a complete file.
func TestDamage(t *testing.T) {
	t.Parallel()
	c, dir := server(t)
	for i := range 20 {
		c.Set(t.Context(), fmt.Sprint("key-", i), i, 0)
		c.XAdd(t.Context(), &redis.XAddArgs{Stream: "stream", Values: []any{"i", i}})
	}
	data := saved(t, c, dir)
	for i := range data {
		if _, err := rdb.Count(bytes.NewReader(data[:i])); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the first %d of %d bytes give %v", i, len(data), err)
		}
		changed := bytes.Clone(data)
		changed[i] ^= 1
		if _, err := rdb.Count(bytes.NewReader(changed)); err == nil {
			t.Errorf("byte %d was changed, and nothing noticed", i)
		}
	}
	for name, tc := range map[string]struct {
		data []byte
		want string
	}{
		"another file":       {[]byte("PK\x03\x04 something else"), "this is not a file of Redis data"},
		"a later version":    {append([]byte("REDIS0012"), data[9:]...), "the file has version 12 of Redis' format, and only 10 and 11 are supported"},
		"more than one file": {append(bytes.Clone(data), data...), "the file is damaged: data follows its end"},
	} {
		if _, err := rdb.Count(bytes.NewReader(tc.data)); err == nil || err.Error() != tc.want {
			t.Errorf("%s gives %v, want %s", name, err, tc.want)
		}
	}
}

// FuzzReader reads any input. The reader must stop, and must not use more memory than the input can explain.
func FuzzReader(f *testing.F) {
	head := "REDIS0010"
	for _, seed := range []string{
		"", head, head + "\xfa\x03abc\xc0\x07\xff00000000", head + "\xf5\x03abc",
		head + "\xfc00000000\x00\xc3\x05\x0c\x00a\xe0\x02\x00\x01b", // a compressed key
		head + "\x00\x81\xff\xff\xff\xff\xff\xff\xff\xff",           // a wrong length
		head + "\x13\x01s\x01\x0100000000\x01\x01g0000",             // a stream
		"REDIS0011\x14\x01s\x0c000000\x81a\x02\x07\x01\xff",         // a packed set
		head + "\x12\x01l\x02\x02\x01a\x01\x01b", head + "\x05\x01z\x01\x01a00000000", head + "\x04\x01h\x01\x01a\x01b",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file := rdb.NewReader(bytes.NewReader(data))
		for entries := 0; ; entries++ {
			e, err := file.Next()
			if err != nil {
				if _, again := file.Next(); again == nil {
					t.Errorf("an entry follows the error %v", err)
				}
				return
			}
			if entries > len(data) || len(e.Payload) > len(data)+10 || len(e.Key) > 264*len(data) {
				t.Fatalf("entry %d has a key of %d and a value of %d bytes, from %d bytes", entries, len(e.Key), len(e.Payload), len(data))
			}
		}
	})
}
