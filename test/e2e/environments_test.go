package e2e

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// reviewedShop takes the colour of its pages. Its volume is external, and its port published.
const reviewedShop = `volumes: {data: {external: true}}
services:
  web:
    build: web
    ports: ["8081:8080"]
    environment: {COLOUR: %[1]s}
    healthcheck: {test: [CMD, /app, check], interval: 1h}
    x-devctl: {host: shop.test, postgres: shop}
  store:
    build: web
    expose: [8080]
    volumes: ["data:/data"]
    environment: {COLOUR: "%[1]s${DEVCTL_ENVIRONMENT:-}"}
`

// reviewedMigration takes an image and a statement.
const reviewedMigration = `  migrate: {image: %s, entrypoint: [psql, -c, %q], restart: "no", x-devctl: {postgres: shop}}` + "\n"

// reviewedTasks takes the same. The seed changes with the statement, and would fail in a second run.
const reviewedTasks = `  remind: {build: web, x-devctl: {schedule: "0 3 * * *"}}
  seed:
    image: %s
    entrypoint: [psql, -e, -c, "CREATE TABLE sites AS SELECT '${DEVCTL_URL_WEB}'"]
    labels: {after: %q}
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-devctl: {postgres: shop, seed: true}
`

// shows waits until a URL of the stack has a text.
func (s *stack) shows(t *testing.T, url, want string) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.outputs(t).CA))
	poll.Until(t, url+" shows "+want, func() error {
		if got, err := fetch(visitor(s.endpoint(), roots, false), url); !strings.Contains(got, want) {
			return fmt.Errorf("got %q: %w", got, err)
		}
		return nil
	})
}

// hasEnvironments waits until the stack has exactly these, each as NAME=STATE.
func (s *stack) hasEnvironments(t *testing.T, want ...string) {
	t.Helper()
	poll.Until(t, fmt.Sprint("the environments are ", want), func() error {
		var all []api.EnvironmentStatus
		err := json.Unmarshal([]byte(s.must(t, "env", "list", "-o", "json").stdout), &all)
		var got []string
		for _, e := range all {
			got = append(got, e.Name+"="+string(e.State))
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("they are %+v", all)
		}
		return err
	})
}

func TestEnvironments(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2ereview", "198.18.54.0/24")
	s.small(t)
	s.editSpec(t, "config:\n", "config:\n  devctl:postgres: {}\n")               // the last step has no line for it
	s.editSpec(t, "devctl:endpoint:\n", "devctl:endpoint:\n    tls: required\n") // as on a cloud
	s.serve(t, fmt.Sprintf(reviewedShop, "green"))
	s.must(t, "up", "--yes")
	s.must(t, "exec", "store", "--", "/app", "note", "of staging")
	checkOut := func(t *testing.T, colour, statement string) {
		file := fmt.Sprintf(reviewedShop, colour)
		if statement != "" {
			image := program.Shell(t, "psql")
			file += fmt.Sprintf(reviewedMigration, image, statement) + fmt.Sprintf(reviewedTasks, image, statement)
		}
		s.write(t, "stacks/team.yaml", file)
	}
	// data returns the volumes, databases and users that really exist, and the tables of the stack's database.
	data := func(t *testing.T) string {
		const query = "SELECT datname FROM pg_database UNION ALL SELECT rolname FROM pg_roles WHERE rolcanlogin " +
			"UNION ALL SELECT relname FROM pg_stat_user_tables ORDER BY 1"
		var server struct{ URL string }
		if err := json.Unmarshal([]byte(s.must(t, "postgres", "show", "shop", "--show-secrets", "-o", "json").stdout), &server); err != nil {
			t.Fatal(err)
		}
		conn, err := pgconn.Connect(t.Context(), server.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		results, err := conn.Exec(t.Context(), query).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%s\n%s", results[0].Rows, docker(t, "exec", "devctl-"+s.name+"-worker-1", "ls", api.VolumesDir))
	}
	before := data(t)

	s.step(t, "it has its own host, volume and database", func(t *testing.T, s *stack) {
		checkOut(t, "blue", "CREATE TABLE coupons ()")
		r := s.must(t, "deploy", "--as", "pr1")
		note(t, "it printed:\n%s%s%s", r.stderr, r.stdout, s.must(t, "env", "list").stdout)
		if r.stdout != "https://pr1.shop.test\n" {
			t.Errorf("the URL is %q", r.stdout)
		}
		s.shows(t, "https://pr1.shop.test/store/", "pr1-store-1 bluepr1")
		s.must(t, "exec", "pr1-store", "--", "/app", "note", "of pr1")
		s.shows(t, "https://pr1.shop.test/store/note", "of pr1")
		s.shows(t, "https://shop.test/store/note", "of staging")
		if got := data(t); strings.Count(got, "pr1-") != 3 || strings.Contains(got, "coupons") {
			t.Errorf("want a database, a user and a volume, and no table in the stack's database:\n%s", got)
		}
		if logs := s.must(t, "logs", "pr1-migrate").stdout; !strings.Contains(logs, "CREATE TABLE") {
			t.Errorf("the log of the migration is %q", logs)
		}
	})
	s.step(t, "it has a seed and its URL, and no schedule", func(t *testing.T, s *stack) {
		s.awaitOutput(t, "SELECT 'https://pr1.shop.test'", "logs", "pr1-seed")
		s.awaitOutput(t, "DEVCTL_URL=https://pr1.shop.test", "exec", "worker-1", "--", "sh", "-c", "podman inspect $(podman ps --quiet --filter name=app-pr1-web-1)")
		if list := s.must(t, "service", "list").stdout; strings.Contains(list, "remind") {
			t.Errorf("it has the scheduled task:\n%s", list)
		}
		if err := s.printed(t, "No changes", "deploy", "--as", "pr1", "--preview"); err != nil {
			t.Error(err)
		}
	})
	s.step(t, "a failed migration is reported", func(t *testing.T, s *stack) {
		checkOut(t, "none", "DROP TABLE coupons")
		if r := s.run(t, "deploy", "--as", "pr12"); r.code != 1 || !strings.Contains(r.stderr, `"coupons" does not exist`) {
			t.Errorf("exit %d: %s", r.code, r.stderr)
		}
		s.hasEnvironments(t, "pr1=ready", "pr12=failing")
	})
	s.step(t, "the stack neither touches them nor waits for them", func(t *testing.T, s *stack) {
		checkOut(t, "green", "")
		s.must(t, "preview", "--detailed-exitcode")
		checkOut(t, "red", "")
		s.must(t, "deploy")
		s.must(t, "rollback", "--yes")
		s.shows(t, "https://shop.test", "green")
		if logs := s.must(t, "logs", "pr1-web").stdout; strings.Count(logs, "listens") != 1 {
			t.Errorf("pr1-web has not started exactly once:\n%s", logs)
		}
		if history := s.must(t, "history").stdout; strings.Contains(history, "pr1") {
			t.Errorf("the history has an environment:\n%s", history)
		}
	})
	s.step(t, "one is removed, and the other keeps its data in a new version", func(t *testing.T, s *stack) {
		s.must(t, "env", "rm", "pr12", "--yes")
		s.must(t, "env", "rm", "web", "--yes")
		checkOut(t, "blue", "DROP TABLE coupons")
		if plan := s.must(t, "deploy", "--as", "pr1", "--preview").stdout; strings.Count(plan, "once") != 1 {
			t.Errorf("only the migration will run:\n%s", plan)
		}
		s.must(t, "service", "stop", "pr1-store")
		s.must(t, "deploy", "--as", "pr1")
		if running := docker(t, "exec", "devctl-"+s.name+"-worker-1", "podman", "ps"); strings.Contains(running, "pr1-store") {
			t.Errorf("pr1-store still runs:\n%s", running)
		}
		s.must(t, "service", "start", "pr1-store")
		s.shows(t, "https://pr1.shop.test/store/note", "of pr1")
	})
	s.step(t, "deployments at the same time keep each other's images", func(t *testing.T, s *stack) {
		s.write(t, "stacks/team.yaml", `services: {side: {build: {context: web, args: {PULL: "${DEVCTL_ENVIRONMENT:-}"}}}}`)
		first, second := s.start(t, "deploy", "--as", "pr2"), s.start(t, "deploy", "--as", "pr3")
		first.end(0)
		second.end(0)
		for deleted, name := range []string{"pr2", "pr3"} {
			s.must(t, "env", "delete", name, "--yes")
			left := docker(t, "exec", "devctl-"+s.name+"-worker-1", "podman", "images")
			if strings.Count(left, "/side ") != 1-deleted {
				t.Errorf("without %s, the worker has:\n%s", name, left)
			}
		}
		checkOut(t, "blue", "DROP TABLE coupons")
	})
	s.step(t, "it expires while its node is lost, and leaves nothing", func(t *testing.T, s *stack) {
		if r := s.run(t, "deploy", "--as", "pr1", "--for", "1s"); r.code != 0 && !strings.Contains(r.stderr, "has expired") {
			t.Fatal(r.stderr)
		}
		remove(t, node(t, s.status(t), "worker-1").ID)
		s.healthy(t, 2, time.Now())
		s.hasEnvironments(t)
		s.shows(t, "https://shop.test/store/note", "of staging")
		if after := data(t); after != before {
			t.Errorf("the stack had\n%s\nand now has\n%s", before, after)
		}
	})
	s.step(t, "a rollback does not run the old migration, which would fail", func(t *testing.T, s *stack) {
		checkOut(t, "green", "CREATE TABLE orders ()")
		s.must(t, "deploy")
		checkOut(t, "red", "ALTER TABLE orders ADD note text")
		s.must(t, "deploy")
		if said := s.must(t, "rollback", "--yes").stderr; !strings.Contains(said, "does not run migrate again") {
			t.Errorf("it does not name the task:\n%s", said)
		}
		s.shows(t, "https://shop.test", "green")
		if got := data(t); strings.Contains(got, "sites") {
			t.Errorf("the seed has run on the stack itself:\n%s", got)
		}
	})
	s.step(t, "it creates databases, and takes none from the stack", createsDatabases)
	s.step(t, "another project is refused", refusesOtherProject)
	s.step(t, "a line gives a service its Redis", redisLine)
}

func createsDatabases(t *testing.T, s *stack) {
	psql := func(args ...string) string {
		return strings.TrimSpace(s.must(t, append([]string{"postgres", "connect"}, args...)...).stdout)
	}
	superuser := func(sql string) string { return psql("--superuser", "shop", "-Atc", sql) }
	shop := fmt.Sprintf(reviewedShop, "green")
	s.write(t, "stacks/team.yaml", shop)
	s.must(t, "deploy", "--as", "pr4")
	user := superuser("SELECT rolname FROM pg_roles WHERE rolname LIKE 'pr4-%'")
	own := "shop/" + user

	// `rails db:create` sends this, and accepts no other error.
	s.refusesWith(t, "already exists", "postgres", "connect", own, "-c", `CREATE DATABASE "`+user+`" ENCODING = 'unicode'`)
	superuser(`ALTER ROLE "` + user + `" NOCREATEDB`) // as devctl 0.4 has left it
	poll.Until(t, "the user has its right again", func() error {
		if got := superuser("SELECT rolcreatedb FROM pg_roles WHERE rolname = '" + user + "'"); got != "t" {
			return fmt.Errorf("rolcreatedb is %q", got)
		}
		return nil
	})
	psql(own, "-c", `CREATE DATABASE "`+user+`_cache"`, "-c", "CREATE DATABASE reports")
	s.refusesWith(t, "permission denied", "postgres", "connect", own, "-c", `\connect shop`)
	s.refusesWith(t, "permission denied", "postgres", "connect", own, "-c", "CREATE DATABASE stolen TEMPLATE shop")

	s.write(t, "stacks/team.yaml", shop+"  reports: {build: web, expose: [8080], x-devctl: {postgres: shop/reports}}\n")
	s.must(t, "deploy")
	const owners = "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname ~ 'reports|pr4' ORDER BY 1"
	if got, want := superuser(owners), strings.Repeat(user+"\n", 3)+"reports"; got != want {
		t.Errorf("the databases belong to\n%s\nwant\n%s", got, want)
	}
	s.refusesWith(t, "permission denied", "postgres", "connect", own, "-c", `\connect reports`)
	s.must(t, "env", "delete", "pr4", "--yes")
	s.hasEnvironments(t)
	if got := superuser(owners); got != "reports" {
		t.Errorf("without the environment, the databases belong to\n%s", got)
	}
}

func refusesOtherProject(t *testing.T, s *stack) {
	file := filepath.Join(t.TempDir(), "ci.json")
	s.must(t, "access", "grant", "ci", "--role", "operator", "--file", file)
	wiki := *s
	wiki.dir, wiki.home = t.TempDir(), t.TempDir()
	if err := os.CopyFS(filepath.Join(wiki.dir, "stacks"), os.DirFS(filepath.Join(s.dir, "stacks"))); err != nil {
		t.Fatal(err)
	}
	wiki.write(t, "Pulumi.yaml", "name: wiki\nstackConfigDir: stacks\n")
	wiki.write(t, "stacks/team.yaml", "services: {wiki: {build: web, expose: [8080]}}")
	wiki.refusesWith(t, `names the project "wiki"`, "--access", file, "deploy")
	s.shows(t, "https://shop.test", "green")

	if said := wiki.must(t, "--access", file, "deploy", "--take-over").stderr; !strings.Contains(said, "- web: removed") {
		t.Errorf("it does not name the removed service:\n%s", said)
	}
	s.write(t, "stacks/team.yaml", fmt.Sprintf(reviewedShop, "green"))
	s.refusesWith(t, `runs wiki of the project "wiki"`, "up", "--yes")
	s.must(t, "deploy", "--take-over")
	s.shows(t, "https://shop.test/store/note", "of staging")
}
