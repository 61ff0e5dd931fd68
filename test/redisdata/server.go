// Package redisdata fills real Redis servers with data of each type and encoding, and compares their contents.
package redisdata

import (
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"devctl/test/poll"
	"devctl/test/program"
)

// Server is a running Redis or Valkey.
type Server struct {
	*redis.Client
	Address string // host:port
	Dir     string
}

// Start runs a server on its own loopback address until the test ends.
func Start(t *testing.T, path string, args ...string) Server {
	t.Helper()
	const port = "6390"
	host := fmt.Sprintf("127.%d.%d.%d", 200+rand.N(50), rand.N(256), 1+rand.N(254))
	s := Server{Address: host + ":" + port, Dir: t.TempDir()}
	log := filepath.Join(s.Dir, "log")
	program.Start(t, path, append([]string{"--bind", host, "--port", port, "--dir", s.Dir, "--logfile", log,
		"--save", "", "--repl-diskless-sync-delay", "0"}, args...)...)

	s.Client = s.DB(t, 0)
	poll.Until(t, "the server responds", func() error {
		if err := s.Ping(t.Context()).Err(); err != nil {
			text, _ := os.ReadFile(log)
			return fmt.Errorf("%w\n%s", err, text)
		}
		return nil
	})
	return s
}

// DB returns a client of one database.
func (s Server) DB(t testing.TB, number int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: s.Address, DB: number, Protocol: 2, DisableIdentity: true, ReadTimeout: -1})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// File ends the content of an RDB file, and adds the right checksum.
func File(content string) []byte {
	file := append([]byte(content), 0xff)
	return binary.LittleEndian.AppendUint64(file, ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), file))
}
