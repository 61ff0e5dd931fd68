package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/postgres"
	"devctl/internal/proxy/haproxy"
)

const queriesText = `What a service gets through its URL, and so through the proxy for databases, against a direct connection to the primary, as with Docker Compose or Kamal.
The service, the proxy and the database share one node and two CPUs. The queries are the shortest ones: ` + "`pgbench --select-only` with TLS, and `GET` of `redis-benchmark`" + `.
The times are for one query of one client. The two ways take turns, and the ratio is that of their rates, with its standard error.

The proxy doubles the system calls and wake-ups of a query, on the same CPUs. In a trial with Redis, one thread, edge-triggered polling and splicing each changed its rate by at most 6 %.`

const queryServices = `services:
  sql: {image: %s, init: true, entrypoint: [sleep, infinity], x-devctl: {postgres: shop}}
  kv: {image: %s, init: true, entrypoint: [sleep, infinity], x-devctl: {redis: cache}}
`

// queryClient is a benchmark program in a service.
type queryClient struct {
	database, service string
	// The scripts take the number of clients.
	byURL, direct string
	rate          *regexp.Regexp
	clients       []int
	target        float64
}

// queries measures what the proxy for databases costs.
func (b *bench) queries() (s section, err error) {
	s.title = "Queries through the proxy"
	s.text = queriesText
	s.head = []string{"database", "clients at once", "through the URL", "direct", "the proxy adds", "ratio", "bound", ""}

	defer func() { err = errors.Join(err, b.destroy(), b.spec()) }()
	clients, err := b.startQueryClients()
	if err != nil {
		return s, err
	}

	for _, c := range clients {
		for _, count := range c.clients {
			row, err := b.compareWithDirect(c, count)
			if err != nil {
				return s, err
			}
			s.rows = append(s.rows, row)
		}
	}
	return s, nil
}

func (b *bench) startQueryClients() ([]queryClient, error) {
	if err := b.startQueryStack(); err != nil {
		return nil, err
	}
	st, err := b.status()
	if err != nil {
		return nil, err
	}
	if _, err := b.devctl("exec", "sql", "--", "pgbench", "--initialize", "--quiet"); err != nil {
		return nil, err
	}

	slot := fmt.Sprintf("awk '/server port%d / {print $3}' %s", api.FirstServerPort, haproxy.DatabaseProxy.Config())
	redisAddress, err := b.onNode("worker-1", slot)
	if err != nil {
		return nil, err
	}
	worker, _, _ := strings.Cut(redisAddress, ":")

	pgbench := fmt.Sprintf("pgbench --no-vacuum --select-only --time=%d --client=%%d", pgbenchTime)
	const redisBenchmark = "redis-benchmark -t get -n 40000 --csv -c %d -u "
	return []queryClient{{
		database: "PostgreSQL", service: "sql", clients: []int{1, 10}, target: 0.85, rate: tps,
		byURL:  pgbench,
		direct: fmt.Sprintf("%s --host=%s --port=%d", pgbench, worker, postgres.Port(st.Postgres[0])),
	}, {
		database: "Redis", service: "kv", clients: []int{1, 20}, target: 0.65, rate: regexp.MustCompile(`(?m)^"GET","([0-9.]+)`),
		byURL:  redisBenchmark + "$REDIS_URL",
		direct: redisBenchmark + "$(echo $REDIS_URL | cut -d @ -f 1)@" + redisAddress,
	}}, nil
}

// startQueryStack starts one worker with both databases. The clients use their images, which up builds first.
func (b *bench) startQueryStack() error {
	const file = "bench-queries.yaml"
	spec := func(keys string) error {
		return b.spec("main:\n      count: 3", "main:\n      count: 1", "min: 2", "min: 1", "max: 2", "max: 1",
			"count: 3                 # Redis", "count: 0", "shards: 3", "shards: 0", "config:\n", "config:\n  devctl:postgres: {}\n"+keys)
	}
	if err := errors.Join(b.destroy(), spec("")); err != nil {
		return err
	}

	progress("starting a stack with PostgreSQL and Redis")
	if _, err := b.devctl("up", "--yes"); err != nil {
		return err
	}

	built, err := b.command("docker", "images", "--format={{.Repository}}:{{.Tag}}", "localhost/devctl/postgres")
	if err != nil {
		return err
	}
	newest, _, _ := strings.Cut(built, "\n")

	services := fmt.Appendf(nil, queryServices, newest, b.images.Ref("redis"))
	err = errors.Join(spec("  devctl:services: ["+file+"]\n"), os.WriteFile(filepath.Join(b.dir, "stacks", file), services, 0o644))
	if err != nil {
		return err
	}
	_, err = b.devctl("up", "--yes")
	return err
}

func (b *bench) compareWithDirect(c queryClient, clients int) ([]string, error) {
	progress("%s: %d at a time", c.database, clients)
	run := func(script string) func() (rate, error) {
		return func() (rate, error) {
			out, err := b.devctl("exec", c.service, "--", "sh", "-c", fmt.Sprintf(script, clients))
			return rateIn(out, c.rate, err)
		}
	}
	proxiedRates, directRates, err := takeTurns(run(c.byURL), run(c.direct))
	if err != nil {
		return nil, err
	}

	proxied, _ := split(proxiedRates)
	direct, _ := split(directRates)
	micros := func(rates []float64) float64 { return 1e6 * float64(clients) / mean(rates) }
	cell := func(rates []float64) string { return fmt.Sprintf("%.0f/s, %.0f µs", mean(rates), micros(rates)) }
	ratio, deviation := quotient(proxied, direct)

	row := []string{
		c.database, strconv.Itoa(clients), cell(proxied), cell(direct),
		fmt.Sprintf("%.0f µs", micros(proxied)-micros(direct)), fmt.Sprintf("%.2f ± %.2f", ratio, deviation),
	}
	return append(row, atLeast(ratio, c.target)...), nil
}

// rateIn finds the rate in the output of a program. failure is its error, if it had one.
func rateIn(output string, pattern *regexp.Regexp, failure error) (rate, error) {
	found := pattern.FindStringSubmatch(output)
	if found == nil {
		return rate{}, errors.Join(failure, fmt.Errorf("the program has printed no rate: %s", output))
	}
	perSecond, err := strconv.ParseFloat(found[1], 64)
	return rate{perSecond: perSecond}, err
}
