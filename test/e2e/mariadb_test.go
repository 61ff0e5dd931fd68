package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestOwnDatabase runs Debian's MariaDB as a service with a volume. Each step leaves it running, with the table orders.
func TestOwnDatabase(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2emariadb", "198.18.144.0/24")
	s.small(t)
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [team.yaml]\n")

	db := &mariadb{release: "old", password: "first-password", web: "sleep infinity", base: program.Shell(t)}
	for _, release := range []string{"old", "new"} {
		docker(t, "build", "--quiet", "--tag", "localhost/devctl-test/mariadb:"+release,
			"--build-arg", "BASE="+program.Debian(t, "trixie"), "--build-arg", "RELEASE="+release, "testdata/mariadb")
	}

	s.step(t, "a first start that is cut short", db.firstStartIsCutShort)
	s.step(t, "a crash", db.returnsAfterACrash)
	s.step(t, "a second server", db.refusesASecondServer)
	s.step(t, "a new image and the way back", db.upgradeAndReturn)
	s.step(t, "a new password", db.changePassword)
}

// mariadb is a Compose file with a database and its client. The client ignores its stop signal.
type mariadb struct {
	release  string
	password string
	web      string // its command
	base     string // its image
}

const mariadbFile = `services:
  db:
    image: localhost/devctl-test/mariadb:%s
    environment: {MARIADB_DATABASE: shop, MARIADB_ROOT_PASSWORD: %s}
    volumes: ["db:/var/lib/mysql", "./seed:/docker-entrypoint-initdb.d:ro"]
    healthcheck: {test: [CMD, mariadb-admin, ping, -h, 127.0.0.1], interval: 5s}
  web:
    image: %s
    command: %s
    stop_grace_period: 1s
    depends_on: {db: {condition: service_healthy}}
volumes: {db: }
`

func (db *mariadb) write(t *testing.T, s *stack) {
	t.Helper()
	s.write(t, "stacks/team.yaml", fmt.Sprintf(mariadbFile, db.release, db.password, db.base, db.web))
}

// sql runs a statement with the password that the container has.
func (*mariadb) sql(t *testing.T, s *stack, statement string) string {
	t.Helper()
	return strings.TrimSpace(s.must(t, "service", "connect", "db", "--skip-column-names", "-e", statement).stdout)
}

// expect checks which image runs, and how many orders it has.
func (db *mariadb) expect(t *testing.T, s *stack, release, orders string) {
	t.Helper()
	running := strings.TrimSpace(s.must(t, "exec", "db", "--", "printenv", "RELEASE").stdout)
	if count := db.sql(t, s, "SELECT COUNT(*) FROM orders"); running != release || count != orders {
		t.Fatalf("the %s image runs with %s orders, want the %s one with %s", running, count, release, orders)
	}
}

func (db *mariadb) firstStartIsCutShort(t *testing.T, s *stack) {
	const seed = "CREATE TABLE customers (id INT); %s; CREATE TABLE orders (id INT); INSERT INTO orders VALUES (1);"
	s.write(t, "stacks/seed/shop.sql", fmt.Sprintf(seed, "MISTAKE"))
	db.write(t, s)
	r := s.run(t, "up", "--yes")
	if r.code == 0 || !strings.Contains(r.stderr, "MISTAKE") || !strings.Contains(r.stderr, "volume db is only half filled") {
		t.Fatalf("up does not name the mistake and the volume: %+v", r)
	}

	s.write(t, "stacks/seed/shop.sql", fmt.Sprintf(seed, "DO SLEEP(1)"))
	s.refusesWith(t, "devctl volume delete db", "deploy")
	s.must(t, "volume", "delete", "db", "--yes")
	s.must(t, "deploy")
	db.expect(t, s, "old", "1")
}

func (db *mariadb) returnsAfterACrash(t *testing.T, s *stack) {
	db.sql(t, s, "CREATE TABLE sessions (id INT) ENGINE=MEMORY; INSERT INTO sessions VALUES (1)")
	docker(t, "exec", node(t, s.status(t), "worker-1").ID, "pkill", "-KILL", "-x", "mariadbd")
	poll.Until(t, "MariaDB has restarted", func() error {
		r := s.run(t, "service", "connect", "db", "--skip-column-names", "-e", "SELECT COUNT(*) FROM sessions")
		if strings.TrimSpace(r.stdout) != "0" { // a restart empties the table
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})

	s.must(t, "deploy")
	db.expect(t, s, "old", "1")
}

func (db *mariadb) refusesASecondServer(t *testing.T, s *stack) {
	s.refusesWith(t, "a second server there would lose data", "run", "db", "--", "mariadbd")
	s.must(t, "run", "db", "--", "mariadb-dump", "--version")
	db.expect(t, s, "old", "1")
}

var advisedCommand = regexp.MustCompile(`(?m)^ +devctl (.+)$`)

func (db *mariadb) upgradeAndReturn(t *testing.T, s *stack) {
	db.sql(t, s, "INSERT INTO orders VALUES (2)")
	db.release = "new"
	db.web = "'false'"
	db.write(t, s)
	if preview := s.must(t, "deploy", "--preview").stdout; !strings.Contains(preview, "The new image of db may convert") {
		t.Errorf("the preview lacks the risk:\n%s", preview)
	}

	r := s.run(t, "deploy", "--yes")
	if r.code == 0 || !strings.Contains(r.stderr, "except for db") {
		t.Fatalf("the rollback does not spare db: %+v", r)
	}
	if !strings.Contains(r.stderr, "web was killed") || !strings.Contains(r.stderr, "stop_grace_period") {
		t.Errorf("deploy does not report the kill of web:\n%s", r.stderr)
	}
	if kills := s.status(t).Conditions.With(api.CodeStopKilled); len(kills) != 1 || kills[0].Subject != "web" {
		t.Errorf("the status has the kills %+v", kills)
	}
	db.sql(t, s, "INSERT INTO orders VALUES (3)")
	db.expect(t, s, "new", "3")

	db.release = "old"
	db.web = "sleep infinity"
	db.write(t, s)
	s.refusesWith(t, "devctl backup restore", "deploy")
	steps := advisedCommand.FindAllStringSubmatch(s.run(t, "rollback", "--yes").stderr, -1)
	for _, step := range steps {
		s.must(t, append(strings.Fields(step[1]), "--yes")...)
	}
	db.expect(t, s, "old", "2")
}

func (db *mariadb) changePassword(t *testing.T, s *stack) {
	db.password = "second-password"
	db.write(t, s)
	s.refusesWith(t, "devctl service allow db new-password", "deploy")

	db.sql(t, s, "ALTER USER root@localhost IDENTIFIED BY 'second-password'")
	s.must(t, "service", "allow", "db", "new-password")

	db.web = "'false'"
	db.write(t, s)
	if r := s.run(t, "deploy"); r.code == 0 {
		t.Fatalf("a client that crashes was deployed: %+v", r)
	}
	db.expect(t, s, "old", "2") // the rollback has kept the new password

	db.web = "sleep infinity"
	db.write(t, s)
	s.must(t, "deploy")
}
