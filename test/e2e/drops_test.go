package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/redis/go-redis/v9"

	"devctl/internal/base/backoff"
	"devctl/test/poll"
)

// steadyWriter counts the writes that a database has acknowledged.
type steadyWriter struct {
	acknowledged atomic.Int64
	stop         func()
}

// writeSteadily repeats a write, also after failures. It returns when the first one has succeeded.
func writeSteadily(t *testing.T, write func(context.Context) error) *steadyWriter {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	w := &steadyWriter{stop: func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(w.stop)

	running.Go(func() {
		for range backoff.Ticks(ctx, 20*time.Millisecond) {
			attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
			if write(attempt) == nil {
				w.acknowledged.Add(1)
			}
			cancel()
		}
	})
	w.awaitWrite(t)
	return w
}

func (w *steadyWriter) awaitWrite(t *testing.T) {
	t.Helper()
	before := w.acknowledged.Load()
	poll.Until(t, "the database takes writes", func() error {
		if w.acknowledged.Load() == before {
			return errors.New("it has acknowledged none")
		}
		return nil
	})
}

// wantAll fails unless a restored database has counted each acknowledged write.
func (w *steadyWriter) wantAll(t *testing.T, count string) {
	t.Helper()
	restored, err := strconv.ParseInt(strings.TrimSpace(count), 10, 64)
	note(t, "%d writes were acknowledged, and %d are restored", w.acknowledged.Load(), restored)
	if err != nil || restored < w.acknowledged.Load() {
		t.Errorf("of %d acknowledged writes, the backup has %q", w.acknowledged.Load(), count)
	}
}

// databaseURL returns the URL of a server of a product, with its password.
func (s *stack) databaseURL(t *testing.T, product, name string) string {
	t.Helper()
	var server struct{ URL string }
	if err := json.Unmarshal([]byte(s.must(t, product, "show", name, "--show-secrets", "-o", "json").stdout), &server); err != nil {
		t.Fatal(err)
	}
	return server.URL
}

// writeToPostgres adds rows to the new table writes. It keeps its connection, and opens another one if that ends.
func (s *stack) writeToPostgres(t *testing.T, name string) *steadyWriter {
	t.Helper()
	s.must(t, "postgres", "connect", name, "--", "-c", "CREATE TABLE writes ()")
	url := s.databaseURL(t, "postgres", name)

	var conn *pgconn.PgConn
	return writeSteadily(t, func(ctx context.Context) (err error) {
		if conn == nil || conn.IsClosed() {
			if conn, err = pgconn.Connect(ctx, url); err != nil {
				return err
			}
		}
		return conn.Exec(ctx, "INSERT INTO writes DEFAULT VALUES").Close()
	})
}

func (s *stack) countWrites(t *testing.T, name string) string {
	t.Helper()
	return s.must(t, "postgres", "connect", name, "--", "-Atqc", "SELECT count(*) FROM writes").stdout
}

// deleteUnderWrites deletes a PostgreSQL server and a Redis server while clients write, and restores them.
func deleteUnderWrites(t *testing.T, s *stack) {
	s.must(t, "postgres", "create", "busy", "--replicas", "0")
	rows := s.writeToPostgres(t, "busy")
	note(t, "postgres delete took %v", s.must(t, "postgres", "delete", "busy", "--yes").took)
	rows.stop()
	s.must(t, "postgres", "restore", "busy", "--to", "latest")
	rows.wantAll(t, s.countWrites(t, "busy"))
	s.must(t, "postgres", "delete", "busy", "--yes", "--no-backup")

	s.must(t, "redis", "create", "busy")
	options, err := redis.ParseURL(s.databaseURL(t, "redis", "busy"))
	if err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(options)
	defer client.Close()
	counter := writeSteadily(t, func(ctx context.Context) error { return client.Incr(ctx, "writes").Err() })
	note(t, "redis delete took %v", s.must(t, "redis", "delete", "busy", "--yes").took)
	counter.stop()
	s.must(t, "backup", "restore", "--latest", "--redis", "busy")
	counter.wantAll(t, s.must(t, "redis", "connect", "busy", "GET", "writes").stdout)
	s.must(t, "redis", "delete", "busy", "--yes", "--no-backup")
}
