package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

const (
	shopService = "  web: {image: %s, entrypoint: [sleep, infinity], stop_signal: SIGKILL, " +
		"healthcheck: {test: [CMD, 'true'], interval: 1h}%s}\n"
	shopLine = ", x-devctl: {postgres: shop}"
	// reportsTask gets one attempt, so it fails if it starts before its database exists.
	reportsTask = `  migrate:
    image: %s
    entrypoint: [sh, -c, 'psql "$$DB_URL" -c "CREATE TABLE one ()" && psql -c "CREATE TABLE two ()"']
    environment: {DB_URL: "${DATABASE_URL}&application_name=migrate"}
    restart: "no"
    x-devctl: {postgres: shop/reports}
`
)

// shop is a stack with three workers and the PostgreSQL server shop.
type shop struct {
	*stack
	nodes   int
	url     string
	commits *committers
}

// copies waits until all copies are in sync.
func (s *shop) copies(t *testing.T) []api.PostgresCopy {
	t.Helper()
	var server struct {
		State  string
		Copies []api.PostgresCopy
	}
	s.waitStatus(t, "all members are in sync", func(st api.Status) error {
		for _, p := range st.Postgres {
			if p.Name == "shop" && p.Problem() != "" {
				return fmt.Errorf("%s: %+v", p.Problem(), p.Copies)
			}
		}
		r := s.run(t, "postgres", "show", "shop", "-o", "json")
		if json.Unmarshal([]byte(r.stdout), &server) != nil || server.State != "running" {
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
	return server.Copies
}

// primary returns the primary's node, and the node of a replica.
func (s *shop) primary(t *testing.T) (primary, replica api.NodeStatus) {
	t.Helper()
	copies, st := s.copies(t), s.complete(t)
	for _, c := range copies {
		if c.State == api.CopyPrimary {
			primary = node(t, st, c.Node)
		} else {
			replica = node(t, st, c.Node)
		}
	}
	return primary, replica
}

// failsOver waits until commits continue with another primary.
func (s *shop) failsOver(t *testing.T, old api.NodeStatus) {
	t.Helper()
	begun := time.Now()
	poll.Until(t, "another member takes commits", func() error {
		at, err := query(s.url, "INSERT INTO commits VALUES (-1, -1) RETURNING host(inet_server_addr())")
		if err == nil && at[0] == old.Address {
			err = fmt.Errorf("%s still does", old.Name)
		}
		return err
	})
	note(t, "commits continue after %v", time.Since(begun).Round(100*time.Millisecond))
}

// handedOver reports whether a controller has given the lock of a lost primary to a replica.
func (s *shop) handedOver(t *testing.T, since time.Time) bool {
	t.Helper()
	return slices.ContainsFunc(s.complete(t).Nodes, func(n api.NodeStatus) bool {
		if n.Role != api.RoleMain {
			return false
		}
		log := docker(t, "exec", n.ID, "journalctl", "--unit=devctl-controller", fmt.Sprint("--since=@", since.Unix()))
		return strings.Contains(log, "a replica takes over from a lost PostgreSQL primary")
	})
}

// recovered waits until all copies are in sync again, and checks that no confirmed commit is lost.
func (s *shop) recovered(t *testing.T) {
	t.Helper()
	s.healthy(t, s.nodes, time.Now())
	s.commits.check(t)
	s.copies(t)
}

func (s *shop) refuses(t *testing.T, want string, args ...string) {
	t.Helper()
	if r := s.run(t, args...); r.code == 0 || !strings.Contains(r.stderr, want) {
		t.Errorf("%v: got %+v, want an error with %q", args, r, want)
	}
}

func (s *shop) prints(t *testing.T, want string, args ...string) {
	t.Helper()
	if r := s.must(t, args...); !strings.Contains(r.stdout, want) {
		t.Errorf("%v: got %+v, want %q", args, r, want)
	}
}

// TestPostgres follows a server from its line in a Compose file through each kind of fault, until it is deleted.
func TestPostgres(t *testing.T) {
	t.Parallel()
	s := &shop{stack: newStack(t, "e2epostgres", "198.18.193.0/24"), nodes: 6}
	s.withoutRedis(t)
	if !soaking() {
		s.withOneMain(t)
		s.nodes = 4
	}
	s.editSpec(t, "min: 2", "min: 3")
	s.editSpec(t, "max: 2", "max: 3")
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [team.yaml]\n")
	image := program.Shell(t, "psql")
	web := fmt.Sprintf(shopService, image, shopLine)
	s.write(t, "stacks/team.yaml", "services:\n"+web)
	s.must(t, "up", "--yes")
	s.url = strings.TrimSpace(s.must(t, "exec", "web", "--", "printenv", "DATABASE_URL").stdout)
	s.commits = startCommitters(t, s.url, s.address(21), s.address(22), s.address(23))

	s.step(t, "a line gives a service its database", func(t *testing.T, _ *stack) {
		zones := map[string]bool{}
		for _, c := range s.copies(t) {
			zones[c.Zone] = true
		}
		if len(zones) != 3 {
			t.Errorf("the copies are in the zones %v, want three", zones)
		}
		s.prints(t, s.url, "postgres", "show", "shop", "--show-secrets")
		s.prints(t, "running  32000", "status")
		s.prints(t, `devctl_data_replicas_wanted{kind="postgres",name="shop"} 2`, "metrics", "show")
		s.prints(t, "devctl_postgres_replication_lag_seconds{", "metrics", "show", "worker-1")
		s.prints(t, "2s", "postgres", "connect", "shop", "-Atc", "SHOW client_connection_check_interval")
		s.prints(t, "database system is ready", "logs", "shop_postgres")
		s.write(t, "stacks/team.yaml", "services:\n"+web+fmt.Sprintf(reportsTask, image))
		s.prints(t, "shop/reports", "preview")
		s.must(t, "deploy", "--yes")
		s.prints(t, "reports|one,two", "postgres", "connect", "shop/reports", "-Atc",
			"SELECT user, string_agg(tablename, ',' ORDER BY tablename) FROM pg_tables WHERE tableowner = user")
		for want, url := range map[string]string{
			"permission denied for database": strings.Replace(s.url, "/shop?", "/reports?", 1),
			"no encryption":                  strings.Replace(s.url, "sslmode=require", "sslmode=disable", 1),
			"password authentication failed": strings.Replace(s.url, "@", "0@", 1),
		} {
			if _, err := query(url, "SELECT 1"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
	s.step(t, "bad requests change nothing", func(t *testing.T, _ *stack) {
		s.refuses(t, "is not a name", "postgres", "create", `a"; DROP DATABASE shop; --`)
		s.refuses(t, "already is", "postgres", "create", "shop")
		s.refuses(t, "needs its own worker", "postgres", "update", "shop", "--replicas", "3")
		s.refuses(t, "has only", "postgres", "update", "shop", "--memory", "2000GiB")
		s.refuses(t, "only runs PostgreSQL 17", "postgres", "update", "shop", "--version", "18")
		s.refuses(t, "has no member on", "postgres", "switchover", "shop", "--to", "main-1")
		s.refuses(t, "uses PostgreSQL server shop", "postgres", "delete", "shop", "--yes")
		s.prints(t, "No changes", "up", "--yes")
	})
	s.step(t, "a switchover, and a restart of each member", func(t *testing.T, _ *stack) {
		_, replica := s.primary(t)
		s.prints(t, "primary on "+replica.Name, "postgres", "switchover", "shop", "--to", replica.Name)
		s.must(t, "postgres", "update", "shop", "--memory", "400MiB")
		s.prints(t, "100MB", "postgres", "connect", "shop", "-Atc", "SHOW shared_buffers")
		s.recovered(t)
	})
	s.step(t, "a release disturbs no other service", s.releasesSpareNeighbours)
	s.step(t, "a service keeps its connection when the endpoint moves", func(t *testing.T, _ *stack) {
		client := s.start(t, "exec", "web", "--", "psql", "-c", "SELECT pg_sleep(1000)")
		const sleeper = " FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
		s.awaitOutput(t, "1", "postgres", "connect", "shop", "-Atqc", "SELECT count(*)"+sleeper)
		st := s.complete(t)
		docker(t, "exec", node(t, st, st.Endpoint.Holder).ID, "systemctl", "restart", "keepalived")
		s.waitStatus(t, "another worker has the address", func(now api.Status) error {
			if slices.Contains([]string{"", st.Endpoint.Holder}, now.Endpoint.Holder) {
				return fmt.Errorf("its holder is %q", now.Endpoint.Holder)
			}
			return nil
		})
		s.sql(t, "SELECT pg_cancel_backend(pid)"+sleeper, "t")
		poll.Until(t, "the answer reaches the service", func() error {
			if !strings.Contains(client.said.String(), "canceling statement due to user request") {
				return fmt.Errorf("it has printed %q", &client.said)
			}
			return nil
		})
	})
	s.step(t, "the primary's container is killed", func(t *testing.T, _ *stack) {
		primary, _ := s.primary(t)
		killPatroni(t, primary)       // it may be back first, and lead again
		s.must(t, "backup", "create") // it waits for a primary
		s.recovered(t)
	})
	s.step(t, "a loop keeps failing", func(t *testing.T, stack *stack) {
		primary, _ := s.primary(t)
		failingLoop(t, stack, primary)
	})
	s.step(t, "the primaries leave a disk that fills", s.fillingDisk)
	s.step(t, "the primary's machine is lost with its disk", func(t *testing.T, _ *stack) {
		primary, _ := s.primary(t)
		supervisor := "devctl-" + s.name + "-supervisor"
		docker(t, "stop", supervisor)
		remove(t, primary.ID)
		docker(t, "volume", "rm", "devctl-"+s.name+"-volumes-"+primary.Name)
		docker(t, "start", supervisor)
		s.failsOver(t, primary)
		s.recovered(t)
	})
	beforeSilence := time.Now()
	s.step(t, "the primary freezes", func(t *testing.T, _ *stack) {
		primary, replica := s.primary(t)
		listener, err := pgconn.Connect(t.Context(), strings.Replace(s.url, s.address(10), replica.Address, 1))
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close(t.Context())
		pause(t, primary.ID) // its kernel still answers, so no keepalive fails
		s.failsOver(t, primary)
		patience, cancel := context.WithTimeout(t.Context(), poll.Limit)
		defer cancel()
		if err := listener.WaitForNotification(patience); !listener.IsClosed() {
			t.Errorf("an idle connection to the frozen primary stays open: %v", err)
		}
		docker(t, "unpause", primary.ID)
		s.recovered(t)
	})
	s.step(t, "the primary only reaches its clients", func(t *testing.T, _ *stack) {
		primary, _ := s.primary(t)
		join := s.isolate(t, primary)
		s.failsOver(t, primary)
		join()
		s.recovered(t)
		if !s.handedOver(t, beforeSilence) { // on a busy machine, the lease may end first in one of them
			t.Error("both the frozen and the isolated primary have kept their lock until the end of the lease")
		}
	})
	s.step(t, "a slow replica does not take over alone", s.slowReplica)
	if soaking() {
		s.step(t, "a replica misses more WAL than the primary keeps", s.missWAL)
		s.step(t, "several faults at once", s.soak)
	}
	s.step(t, "asynchronous commits need no replica, and fail over", func(t *testing.T, _ *stack) {
		s.prints(t, "asynchronous", "postgres", "update", "shop", "--async")
		s.awaitOutput(t, "async,async", "postgres", "connect", "--superuser", "shop", "-Atc",
			"SELECT string_agg(sync_state, ',') FROM pg_stat_replication")
		primary, _ := s.primary(t)
		resume := stopCopy(t, primary) // unlike a crash, this must lose nothing
		s.failsOver(t, primary)
		resume()
		s.recovered(t)
		s.must(t, "postgres", "update", "shop", "--async=false")
		s.sql(t, "SHOW synchronous_standby_names", "ANY 1")
	})
	s.step(t, "one of two members continues alone", func(t *testing.T, _ *stack) {
		s.must(t, "postgres", "update", "shop", "--replicas", "1")
		primary, _ := s.primary(t)
		resume := stopCopy(t, primary)
		s.failsOver(t, primary)
		resume()
		s.recovered(t)
	})
	s.step(t, "without its line, the server stays until it is deleted", func(t *testing.T, _ *stack) {
		s.write(t, "stacks/team.yaml", "services:\n"+fmt.Sprintf(shopService, image, ""))
		s.must(t, "deploy", "--yes")
		s.must(t, "postgres", "update", "shop", "--replicas", "0")
		s.recovered(t)
		s.commits.stop()
		s.must(t, "postgres", "delete", "shop", "--yes")
		for _, n := range s.status(t).Nodes {
			if left := docker(t, "exec", n.ID, "sh", "-c", "ls /var/lib/devctl-volumes 2>/dev/null || true"); strings.Contains(left, "shop") {
				t.Errorf("%s still has %s", n.Name, left)
			}
		}
		var created struct{ URL string }
		if err := json.Unmarshal([]byte(s.must(t, "postgres", "create", "shop", "--replicas", "0", "-o", "json").stdout), &created); err != nil {
			t.Fatal(err)
		}
		if tables, err := query(created.URL, "SELECT tablename FROM pg_tables WHERE tableowner = user"); err != nil || len(tables) > 0 || created.URL == s.url {
			t.Errorf("the new server has the tables %v and the URL %s: %v", tables, created.URL, err)
		}
	})
}

// stopCopy shuts a node's copy down.
func stopCopy(t *testing.T, n api.NodeStatus) (resume func()) {
	t.Helper()
	docker(t, "exec", n.ID, "systemctl", "kill", "--signal=STOP", "devctl-agent") // it would start the copy again
	docker(t, "exec", n.ID, "systemctl", "stop", "app-shop_postgres-*")
	return func() { docker(t, "exec", n.ID, "systemctl", "restart", "devctl-agent") }
}

// killPatroni kills the first process of a copy's container, and so all others.
func killPatroni(t *testing.T, n api.NodeStatus) {
	t.Helper()
	docker(t, "exec", n.ID, "sh", "-c", "pkill -KILL -x patroni || true") // it may just be restarting
}

// isolate separates a node from all other nodes. The test's own clients still reach its copy, but do not learn that it claims the
// endpoint's address.
func (s *shop) isolate(t *testing.T, n api.NodeStatus) (join func()) {
	t.Helper()
	docker(t, "exec", n.ID, "nft", fmt.Sprintf(`table inet partition {
		chain in { type filter hook input priority 0; iif eth0 ip saddr %[1]s-%[2]s drop; }
		chain out { type filter hook output priority 0; oif eth0 ip daddr %[1]s-%[2]s drop; }
	}
	table arp partition { chain out { type filter hook output priority 0; arp saddr ip %[1]s drop; }; }`, s.endpoint(), s.address(99)))
	return func() { docker(t, "exec", n.ID, "nft", "delete table arp partition; delete table inet partition") }
}

// slowReplica lets only one replica get some commits, and then loses that replica and the primary.
func (s *shop) slowReplica(t *testing.T, _ *stack) {
	var primary api.NodeStatus
	var replicas []api.NodeStatus
	st := s.complete(t)
	for _, c := range s.copies(t) {
		if c.State == api.CopyPrimary {
			primary = node(t, st, c.Node)
		} else {
			replicas = append(replicas, node(t, st, c.Node))
		}
	}
	quick, slow := replicas[0], replicas[1]

	docker(t, "exec", slow.ID, "nft", fmt.Sprintf(`table inet slow {
		chain in { type filter hook input priority 0; ip saddr %s tcp sport %d drop; }; }`, primary.Address, copyPort))
	s.sql(t, "CREATE TABLE only_on_two AS SELECT 'kept' AS note; TABLE only_on_two", "kept")
	resumeQuick := stopCopy(t, quick)
	poll.Until(t, "the primary keeps both voters", func() error {
		log := docker(t, "exec", primary.ID, "journalctl", "--unit=postgres-bridge", "--lines=5")
		if !strings.Contains(log, "replicas may lack commits") {
			return fmt.Errorf("its gateway says %q", log)
		}
		return nil
	})

	since := fmt.Sprint("--since=@", time.Now().Unix())
	docker(t, "exec", primary.ID, "systemctl", "kill", "--signal=STOP", "devctl-agent")
	killPatroni(t, primary)
	docker(t, "exec", primary.ID, "systemctl", "stop", "app-shop_postgres-*")
	poll.Until(t, "the slow replica declines the free lock", func() error {
		log := docker(t, "exec", slow.ID, "journalctl", "--unit=app-shop_postgres-*", since)
		if strings.Contains(log, "selected new timeline") {
			t.Fatalf("it has been promoted:\n%s", log)
		}
		if strings.Count(log, "Request failed to") < 6 {
			return fmt.Errorf("it has not yet compared itself with the others three times:\n%s", log)
		}
		return nil
	})

	resumeQuick()
	s.failsOver(t, primary)
	if got, err := query(s.url, "TABLE only_on_two"); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("after the failover, the table has %q: %v", got, err)
	}
	docker(t, "exec", slow.ID, "nft", "delete table inet slow")
	docker(t, "exec", primary.ID, "systemctl", "restart", "devctl-agent")
	s.recovered(t)
}

// missWAL freezes a replica while the primary writes 2 GB of WAL.
func (s *shop) missWAL(t *testing.T, _ *stack) {
	_, replica := s.primary(t)
	pause(t, replica.ID)
	superuser := func(sql string) string {
		return strings.TrimSpace(s.must(t, "postgres", "connect", "--superuser", "shop", "-Atq", "-c", "SET statement_timeout = '4min'", "-c", sql).stdout)
	}
	missed := superuser("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
	superuser("DO $$ BEGIN FOR i IN 1..128 LOOP PERFORM pg_logical_emit_message(false, 'test', ''), pg_switch_wal(); END LOOP; END $$")
	poll.Until(t, "the primary gives up the replica's WAL", func() error {
		if got := superuser("CHECKPOINT; SELECT count(*) FROM pg_ls_waldir() WHERE name = '" + missed + "'"); got != "0" {
			return fmt.Errorf("it still has %s", missed)
		}
		return nil
	})
	docker(t, "unpause", replica.ID)
	s.recovered(t)
}

// postgresSoak is the longest time of the random faults.
const postgresSoak = 30 * time.Minute

// soak causes up to three overlapping faults in each round. The first one is on the primary's node.
func (s *shop) soak(t *testing.T, _ *stack) {
	eachSeed(t, seeds(1, min(*soakFor, postgresSoak)), func(seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		primary, _ := s.primary(t)
		nodes := s.complete(t).Nodes
		random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		nodes = slices.Insert(slices.DeleteFunc(nodes, func(n api.NodeStatus) bool { return n.Name == primary.Name }), 0, primary)
		var running sync.WaitGroup
		for _, n := range nodes[:1+random.IntN(3)] {
			f := s.randomFault(random, n)
			note(t, "seed %d: after %v %s", seed, f.after, f)
			running.Go(func() {
				time.Sleep(f.after) // the delay is part of the fault
				f.inject(t, f.node)
			})
		}
		running.Wait()
		s.recovered(t)
	})
}

// randomFault returns a fault that may be shorter or longer than the primary's lease.
func (s *shop) randomFault(random *rand.Rand, n api.NodeStatus) fault {
	f := fault{node: n, after: time.Duration(random.IntN(8000)) * time.Millisecond}
	length := time.Duration(1+random.IntN(40)) * time.Second
	lasting := func(name string, begin func(*testing.T, api.NodeStatus) (end func())) {
		f.name = fmt.Sprintf("%s for %v", name, length)
		f.inject = func(t *testing.T, n api.NodeStatus) {
			defer begin(t, n)()
			time.Sleep(length)
		}
	}
	switch random.IntN(6) {
	case 0:
		f.name, f.inject = "Patroni is killed", killPatroni
	case 1:
		f.name, f.inject = "the machine is killed", func(t *testing.T, n api.NodeStatus) { docker(t, "kill", n.ID) }
	case 2:
		f.name, f.inject = "all of devctld is killed", func(t *testing.T, n api.NodeStatus) { docker(t, "exec", n.ID, "pkill", "-KILL", "-x", "devctld") }
	case 3:
		lasting("the machine hangs", func(t *testing.T, n api.NodeStatus) func() {
			pause(t, n.ID)
			return func() { docker(t, "unpause", n.ID) }
		})
	case 4:
		lasting("the cable is out", unplug)
	default:
		lasting("it only reaches clients", s.isolate)
	}
	return f
}
