package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/test/poll"
)

// query runs a statement on a new connection to PostgreSQL, and returns the first column.
func query(url, sql string) (column []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	conn, err := pgconn.Connect(ctx, url+"&connect_timeout=5")
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	result := conn.ExecParams(ctx, sql, nil, nil, nil, nil).Read()
	for _, row := range result.Rows {
		column = append(column, string(row[0]))
	}
	return column, result.Err
}

// committers commit rows all the time, and remember which ones PostgreSQL has confirmed.
type committers struct {
	url     string
	writers []*traffic // the first one uses the url

	mu        sync.Mutex
	confirmed []string // WRITER/NUMBER
}

// copyPort is where the copies of a stack's first server listen.
const copyPort = 32010

// startCommitters starts a writer at the URL, and one at the copy on each node. These find an old primary that still confirms commits.
func startCommitters(t *testing.T, address string, nodes ...string) *committers {
	t.Helper()
	c := &committers{url: address}
	poll.Until(t, "the table exists", func() error {
		_, err := query(address, "CREATE TABLE IF NOT EXISTS commits (writer int, number int)")
		return err
	})
	c.start(t, "the writer at the endpoint", address)
	for _, node := range nodes {
		direct, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		direct.Host = node + ":" + strconv.Itoa(copyPort)
		c.start(t, "the writer at "+node, direct.String())
	}
	return c
}

func (c *committers) start(t *testing.T, name, address string) {
	var conn *pgconn.PgConn
	writer := len(c.writers)
	c.writers = append(c.writers, startTraffic(t, name, func(ctx context.Context, number int) (err error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if conn == nil || conn.IsClosed() {
			if conn, err = pgconn.Connect(ctx, address+"&target_session_attrs=primary&connect_timeout=2"); err != nil {
				time.Sleep(time.Duration(min(writer, 1)) * time.Second) // most copies are replicas, and each login costs them a process
				return errors.New("no primary answers")
			}
		}
		if _, err := conn.Exec(ctx, fmt.Sprintf("INSERT INTO commits VALUES (%d, %d)", writer, number)).ReadAll(); err != nil {
			_ = conn.Close(ctx) // the next attempt connects again
			return err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.confirmed = append(c.confirmed, fmt.Sprintf("%d/%d", writer, number))
		return nil
	}))
}

func (c *committers) stop() {
	for _, w := range c.writers {
		w.end()
	}
}

// check waits for new commits, and fails the test unless the primary has all that were confirmed.
func (c *committers) check(t *testing.T) {
	t.Helper()
	c.writers[0].more(t, 20)
	c.mu.Lock()
	confirmed := c.confirmed
	c.mu.Unlock()
	stored := map[string]bool{}
	poll.Until(t, "the primary lists its rows", func() error {
		rows, err := query(c.url+"&target_session_attrs=primary", "SELECT writer || '/' || number FROM commits")
		for _, row := range rows {
			stored[row] = true
		}
		return err
	})
	var lost []string
	for _, row := range confirmed {
		if !stored[row] {
			lost = append(lost, row)
		}
	}
	if len(lost) > 0 {
		t.Errorf("%d of %d confirmed commits are lost, first %s", len(lost), len(confirmed), lost[0])
	}
	note(t, "the primary has %d of %d confirmed commits", len(confirmed)-len(lost), len(confirmed))
}
