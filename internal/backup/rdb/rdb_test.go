package rdb_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
	"devctl/test/redisdata"
)

func server(t *testing.T, args ...string) (client *redis.Client, dir string) {
	t.Helper()
	return serverOf(t, "redis-server", args...)
}

func serverOf(t *testing.T, program string, args ...string) (client *redis.Client, dir string) {
	t.Helper()
	s := redisdata.Start(t, program, append(args, "--enable-debug-command", "yes")...)
	return s.Client, s.Dir
}

// fill also writes a key that has expired when the file is read.
func fill(t *testing.T, c *redis.Client) {
	t.Helper()
	redisdata.Fill(t, c)
	c.Set(t.Context(), "expires soon", "sooner", time.Millisecond)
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
		"with LRU":      {"--maxmemory-policy", "allkeys-lru"},
		"with LFU":      {"--maxmemory-policy", "allkeys-lfu"},
		"no checksum":   {"--rdbchecksum", "no"},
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
		if _, err := rdb.Count(bytes.NewReader(changed)); err == nil || errors.As(err, new(rdb.UnknownError)) {
			t.Errorf("byte %d was changed, which gives %v", i, err)
		}
	}
	for name, tc := range map[string]struct {
		data []byte
		want string
	}{
		"another file":       {[]byte("PK\x03\x04 something else"), "this is not a file of Redis data"},
		"a later version":    {redisdata.File("REDIS0012"), "the file has version 12 of Redis' format, and only 5 to 11 are supported"},
		"more than one file": {append(bytes.Clone(data), data...), "the file is damaged: data follows its end"},
	} {
		if _, err := rdb.Count(bytes.NewReader(tc.data)); err == nil || err.Error() != tc.want {
			t.Errorf("%s gives %v, want %s", name, err, tc.want)
		}
	}
}

// TestUnknown has intact files that the reader does not understand. They must not pass for damaged ones.
func TestUnknown(t *testing.T) {
	t.Parallel()
	const key = "\x00\x01a\x01b"
	for name, content := range map[string]string{
		"a later Redis":    "REDIS0013" + key,
		"a later Valkey":   "VALKEY080" + key,
		"a new opcode":     "REDIS0010" + key + "\xf0\x01x" + strings.Repeat(key, 50000),
		"a module":         "REDIS0010" + key + "\x07\x01m",
		"a changed layout": "REDIS0010" + key + "\x02\x01s\x7f\xff",
	} {
		file := redisdata.File(content)
		if _, err := rdb.Count(bytes.NewReader(file)); !errors.As(err, new(rdb.UnknownError)) {
			t.Errorf("%s gives %v", name, err)
		}
		if _, err := rdb.Count(bytes.NewReader(file[:len(file)-1])); err == nil || errors.As(err, new(rdb.UnknownError)) {
			t.Errorf("%s without its last byte gives %v", name, err)
		}
	}
}

// TestOldEncodings restores a file that Redis 6.2 has written for a few keys of each type.
func TestOldEncodings(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/redis-6.2.rdb")
	if err != nil {
		t.Fatal(err)
	}
	loaded, _ := server(t, "--dir", mustAbs(t, "testdata"), "--dbfilename", "redis-6.2.rdb")
	to, _ := server(t)
	if keys := restore(t, to, data); keys != 6 {
		t.Errorf("the file has %d keys", keys)
	}
	if diff := cmp.Diff(about(t, loaded), about(t, to)); diff != "" {
		t.Errorf("the data differs (-loaded +restored):\n%s", diff)
	}
}

func mustAbs(t *testing.T, path string) string {
	t.Helper()
	whole, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return whole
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
