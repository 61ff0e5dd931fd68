package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/internal/postgres"
)

const (
	maxCrash = 5 * time.Second // for commits after the primary's container was killed
	maxLoss  = 8 * time.Second // after its machine was lost

	pgbenchTime = 3 // seconds of a turn
)

// database is what `devctl postgres` prints about the server of the bench.
type database struct {
	URL, State, Primary, Address string
	Port                         int
	Copies                       []api.PostgresCopy
}

func (b *bench) postgres(args ...string) (db database, err error) {
	out, err := b.devctl(slices.Concat([]string{"postgres"}, args, []string{"bench", "-o", "json"})...)
	if err != nil {
		return db, err
	}
	return db, json.Unmarshal([]byte(out), &db)
}

// withPostgres calls measure with a server on three workers, in a stack without Redis. It removes that stack afterwards.
func (b *bench) withPostgres(measure func(db database) error, flags ...string) (err error) {
	defer func() { err = errors.Join(err, b.destroy(), b.spec()) }()
	err = errors.Join(b.destroy(), b.spec("min: 2", "min: 3", "max: 2", "max: 3", "count: 3                 # Redis", "count: 0",
		"shards: 3", "shards: 0", "config:\n", "config:\n  devctl:postgres: {}\n"))
	if err != nil {
		return err
	}
	progress("starting a stack with PostgreSQL")
	if _, err := b.devctl("up", "--yes"); err != nil {
		return err
	}
	db, err := b.postgres(append([]string{"create"}, flags...)...)
	if err != nil {
		return err
	}
	return measure(db)
}

// postgresFailover measures how long commits pause when the primary fails.
func (b *bench) postgresFailover() (section, error) {
	s := section{
		title: "Failover of PostgreSQL",
		text: fmt.Sprintf("The longest time without a commit, for a client that commits every %s through the server's address. The server has three members\n"+
			"and synchronous commits. A lost machine comes back after the failover. The table shows the median and the worst of %d runs.", askPause, runs),
		head: []string{"fault", "commits resume: median", "worst", "bound", ""},
	}

	supervisor := container("supervisor")
	err := b.withPostgres(func(db database) error {
		asking, stop := context.WithCancel(b.ctx)
		client := &clients{served: map[string]time.Time{}}
		defer client.wait.Wait()
		defer stop()
		client.start(asking, "commits", committer(asking, db.URL))

		for _, f := range []struct {
			name  string
			bound time.Duration
			cause func(primary, leader string) (string, error)
		}{
			{"the primary's container is killed", maxCrash, func(primary, _ string) (string, error) {
				return b.onNode(primary, "pkill -KILL -x patroni")
			}},
			{"the primary's machine is lost", maxLoss, func(primary, _ string) (string, error) {
				return b.command("docker", "kill", container(primary))
			}},
			{"it is lost together with etcd's leader", maxLoss, func(primary, leader string) (string, error) {
				return b.command("docker", "kill", container(primary), container(leader))
			}},
		} {
			var pauses []time.Duration
			for range runs {
				var st api.Status
				err := b.until("all members are in sync", func() bool {
					db, _ = b.postgres("show") // the controller that was asked may be busy
					st, _ = b.status()
					return db.State == "running" && st.Healthy && client.servedSince(time.Now().Add(-time.Second))
				})
				if err != nil {
					return err
				}

				if _, err := b.command("docker", "stop", supervisor); err != nil {
					return err
				}
				client.reset()
				if _, err := f.cause(db.Primary, st.Etcd.Leader); err != nil {
					return err
				}

				caused := time.Now().Add(10 * askPause) // a commit may be on its way
				if err := b.until("commits resume", func() bool { return client.servedSince(caused) }); err != nil {
					return err
				}
				pauses = append(pauses, client.longest())
				progress("%s: commits resume after %s", f.name, seconds(client.longest()))

				if _, err := b.command("docker", "start", supervisor); err != nil {
					return err
				}
			}

			row := []string{f.name, seconds(median(pauses)), seconds(slices.Max(pauses))}
			s.rows = append(s.rows, append(row, bounded("at most "+f.bound.String(), slices.Max(pauses) <= f.bound)...))
		}
		return nil
	})
	return s, err
}

// committer returns a function that commits once. It connects again after an error.
func committer(ctx context.Context, url string) func() error {
	var conn *pgconn.PgConn
	return func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		if conn == nil || conn.IsClosed() {
			if conn, err = pgconn.Connect(ctx, url); err != nil {
				return err
			}
		}
		if _, err = conn.Exec(ctx, "CREATE TABLE IF NOT EXISTS commits (); INSERT INTO commits DEFAULT VALUES").ReadAll(); err != nil {
			_ = conn.Close(ctx) // it may be broken
		}
		return err
	}
}

// minimalPostgres is what a user of Patroni would write.
const minimalPostgres = `defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h

listen postgres
    bind :%d
    option httpchk OPTIONS /primary
    default-server check-ssl verify none
`

// postgresThroughput compares the server's address with a minimal HAProxy in front of the same members.
func (b *bench) postgresThroughput() (section, error) {
	s := section{
		title: "Throughput of PostgreSQL",
		text: fmt.Sprintf("Transactions per second of `pgbench` with TLS, through the server's address and through a minimal hand-written HAProxy on the same node.\n"+
			"Both lead to the same three members. A turn takes %d seconds. The ratio is that of all turns, with its standard error.", pgbenchTime),
		head: []string{"transactions", "clients at once", "turns", "ours", "minimal HAProxy", "ratio", "bound", ""},
	}

	err := b.withPostgres(func(db database) error {
		st, err := b.status()
		if err != nil {
			return err
		}

		server := st.Postgres[0]
		config := fmt.Sprintf(minimalPostgres, minimalPort)
		for _, n := range st.Nodes {
			if _, has := server.CopyOn(n.Name); has {
				config += fmt.Sprintf("    server %s %s:%d check port %d\n", n.Name, n.Address, postgres.Port(server), postgres.APIPort(server))
			}
		}
		if err := b.startHAProxy(st.Endpoint.Holder, config); err != nil {
			return err
		}

		urls := [2]string{db.URL, strings.Replace(db.URL, fmt.Sprint(":", db.Port, "/"), fmt.Sprint(":", minimalPort, "/"), 1)}
		if _, err := b.command("pgbench", "--initialize", "--scale=10", db.URL); err != nil { // meanwhile, the other HAProxy finds the primary
			return err
		}

		for _, script := range []string{"select-only", "tpcb-like"} {
			for _, count := range []int{1, 10} {
				row, err := b.compareWithPgbench(script, count, urls)
				if err != nil {
					return err
				}
				s.rows = append(s.rows, row)
			}
		}
		return nil
	})
	return s, err
}

var tps = regexp.MustCompile(`(?m)^tps = ([0-9.]+)`)

// compareWithPgbench lets two URLs take turns.
func (b *bench) compareWithPgbench(script string, clients int, urls [2]string) ([]string, error) {
	progress("pgbench: %s, %d at a time", script, clients)
	run := func(url string) func() (rate, error) {
		return func() (rate, error) {
			out, err := b.command("pgbench", "--no-vacuum", "--builtin="+script, fmt.Sprint("--client=", clients), fmt.Sprint("--time=", pgbenchTime), url)
			return rateIn(out, tps, err)
		}
	}
	ourRates, theirRates, err := takeTurns(run(urls[0]), run(urls[1]))
	if err != nil {
		return nil, err
	}

	ours, _ := split(ourRates)
	theirs, _ := split(theirRates)
	ratio, deviation := quotient(ours, theirs)
	row := []string{script, strconv.Itoa(clients), strconv.Itoa(len(ours)), fmt.Sprintf("%.0f/s", mean(ours)), fmt.Sprintf("%.0f/s", mean(theirs)),
		fmt.Sprintf("%.2f ± %.2f", ratio, deviation)}
	return append(row, atLeast(ratio, minRate)...), nil
}
