package postgres_test

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/postgres"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/test/testimage"
)

// rewind lets a replica take over, and rewinds the old primary just after the new one has ended a segment. The
// background writer is stopped, because it logs a record after pg_switch_wal.
const rewind = `cd /data
initdb --no-sync --data-checksums --set wal_keep_size=200MB --set autovacuum=off old
pg_ctl start -D old -l old.log -o '-p 5001'
pg_basebackup -p 5001 -D new --write-recovery-conf --checkpoint=fast --no-sync
pg_ctl start -D new -l new.log
pg_ctl promote -D new
psql -p 5001 -c 'CREATE TABLE lost ()'
pg_ctl stop -D old
kill -STOP $(psql -Atc "SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'")
psql -c CHECKPOINT -c 'SELECT pg_switch_wal()'
pg_rewind --no-sync -D old --source-server dbname=postgres --write-recovery-conf
pg_ctl start --no-wait -D old -l old.log -o '-p 5001'`

func TestRewoundPrimaryStarts(t *testing.T) {
	size.Long(t, "it builds the image")
	t.Parallel()
	container := startContainer(t)
	program.Must(t, "docker", "exec", container, "sh", "-ec", rewind)
	query := func(port, sql string) (string, error) {
		return program.Output("docker", "exec", container, "psql", "-p", port, "-Atc", sql)
	}
	await := func(what, port, sql string) {
		poll.Until(t, what, func() error {
			got, err := query(port, sql)
			if err == nil && strings.TrimSpace(got) != "t" {
				err = fmt.Errorf("got %q", got)
			}
			return err
		})
	}
	await("the old primary has all WAL", "5432", "SELECT replay_lsn = pg_current_wal_lsn() FROM pg_stat_replication")
	if _, err := query("5001", "SELECT 1"); err == nil {
		t.Fatal("the old primary has started by itself")
	}
	if _, err := query("5432", postgres.AdvanceWAL); err != nil {
		t.Fatal(err)
	}
	await("it is a replica", "5001", "SELECT pg_is_in_recovery()")
}

// showTimer prints the keepalive timer of a client's connection, in hexadecimal hundredths of a second.
const showTimer = `cd /data
{ initdb --no-sync db; pg_ctl start -D db -l log; } >/dev/null 2>&1
printf %s "$0" >service
export PGSERVICE=devctl PGSERVICEFILE=service
psql -h 127.0.0.1 -c '\! cat /proc/net/tcp' | awk '$3 ~ /:1538$/ {print $6}'`

func TestClientsProbeTheirSource(t *testing.T) {
	size.Long(t, "it builds the image")
	t.Parallel()
	timer := program.Must(t, "docker", "exec", startContainer(t), "sh", "-ec", showTimer, postgres.Keepalives)
	var left int
	if _, err := fmt.Sscanf(timer, "02:%x", &left); err != nil || left > 1000 {
		t.Errorf("the timer is %q, want a probe within 10 s: %v", timer, err)
	}
}

// abandon kills a client while its migration holds a lock. It prints what the next client reads.
const abandon = `cd /data
initdb --no-sync db >/dev/null 2>&1
pg_ctl start -D db -l log >/dev/null
psql -qc 'CREATE TABLE orders (id int)'
printf %s "$0" >>db/postgresql.conf
pg_ctl reload -D db >/dev/null
psql -h 127.0.0.1 -c 'ALTER TABLE orders ADD note text; SELECT pg_sleep(3600)' &
until psql -Atc "SELECT wait_event FROM pg_stat_activity" | grep -q PgSleep; do sleep 0.1; done
kill -9 $!
PGOPTIONS='-c lock_timeout=2min' psql -Ac 'SELECT * FROM orders'`

func TestMigrationEndsWithItsClient(t *testing.T) {
	size.Long(t, "it builds the image")
	t.Parallel()
	var config strings.Builder
	for name, value := range postgres.SettingsOf(api.PostgresServer{}, postgres.Cluster{}, false).Postgres.Parameters {
		fmt.Fprintf(&config, "%s = '%s'\n", name, value)
	}
	got := program.Must(t, "docker", "exec", startContainer(t), "sh", "-ec", abandon, config.String())
	if !strings.Contains(got, "id\n(0 rows)") {
		t.Errorf("the table is not as before the migration:\n%s", got)
	}
}

// startContainer returns a container of PostgreSQL's image, in which no server runs yet.
func startContainer(t *testing.T) string {
	image := testimage.Build(t, images.Extra{Name: postgreshost.Image, Sources: postgreshost.Sources(nil)})
	id := program.Must(t, "docker", "run", "--detach", "--init", "--network=none", "--entrypoint=sleep", image, "infinity")
	id = strings.TrimSpace(id)
	t.Cleanup(func() { program.Must(t, "docker", "rm", "--force", id) })
	return id
}
