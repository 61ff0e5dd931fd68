package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"golang.org/x/crypto/bcrypt"

	"devctl/api"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/image/bundle"
	dockerengine "devctl/internal/image/docker"
	"devctl/internal/image/imageload"
	"devctl/test/poll"
	"devctl/test/program"
)

// Three files as users write them for `docker compose`.
const (
	siteFile = `version: "3.8"
services:
  site:
    build: ./web
    restart: unless-stopped
    ports:
      - "8080:8080"
    env_file: web.env
    environment:
      - COLOUR=green
    secrets:
      - password
    depends_on:
      - notes
  notes:
    container_name: store
    build:
      context: ./web
    restart: always
    volumes:
      - ./note.txt:/data/note:ro
secrets:
  password:
    file: ./password.txt
`
	databasesFile = `x-database: &database
  image: ${REDIS_IMAGE:-redis:7}
  restart: on-failure
  command: redis-server --port 5432 --protected-mode no --dir /srv
  expose:
    - 5432
  healthcheck:
    test: redis-cli -p 5432 ping | grep PONG
    interval: 30s
    retries: 5
services:
  orders:
    <<: *database
    container_name: orders-db
    volumes:
      - orders_data:/srv
  users:
    <<: *database
    depends_on:
      orders:
        condition: service_healthy
volumes:
  orders_data:
`
	monitorFile = `name: monitoring
services:
  monitor:
    extends: {file: common.yaml, service: tool}
    entrypoint: ["/bin/sh", "-c"]
    command: ["exec sleep infinity"]
    init: true
    user: "1000"
    read_only: true
    tmpfs: /tmp
    shm_size: 8m
    working_dir: /tmp
    ulimits: {nofile: 1000}
    stop_signal: SIGINT
    dns: 198.18.71.1
    env_file: many.env
    secrets: [key]
    configs: [{source: targets, target: /etc/targets}]
    deploy:
      mode: global
      resources:
        limits:
          cpus: "0.50"
          memory: 64M
  debug:
    image: busybox
    profiles: [debug]
secrets:
  key:
    external: true
configs:
  targets:
    content: site
`
)

// changesFile changes the three files with devctl's own keys.
const changesFile = `services:
  site:
    environment: {COLOUR: blue}
  private:
    image: ${PRIVATE_IMAGE}
    ports: ["8081:8080"]
    secrets: [{source: token, target: password}]
    x-devctl: {login: registry}
secrets:
  token: {external: true, x-devctl: {command: [printenv, MANAGED]}}
  registry: {environment: LOGIN}
`

// TestCompose runs typical Compose files on a small stack. It checks previews, secrets, images and limits.
func TestCompose(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2ecompose", "198.18.71.0/24")
	const web, private = "http://198.18.71.10:8080", "http://198.18.71.10:8081"
	s.withoutRedis(t)
	s.withOneMain(t)
	s.serve(t, database)
	s.must(t, "up", "--yes")
	s.step(t, "a database", changeDatabase)
	machines := s.complete(t)

	s.write(t, "stacks/team.yaml", siteFile)
	s.editSpec(t, "[team.yaml]", "[team.yaml, databases.yaml, monitor.yaml]")
	var many strings.Builder // more than etcd changes at a time by default
	for i := range 150 {
		fmt.Fprintf(&many, "V%d=value-%[1]d\n", i)
	}
	for name, content := range map[string]string{
		"many.env": many.String(), "databases.yaml": databasesFile, "monitor.yaml": monitorFile, "changes.yaml": changesFile,
		"common.yaml": "services:\n  tool:\n    image: ${REDIS_IMAGE:-redis:7}\n    labels: {team: ops}\n",
		".env":        "REDIS_IMAGE=" + program.Shell(t, "redis-server", "redis-cli"),
		"web.env":     "TOKEN=hidden-variable", "password.txt": "hidden-file", "note.txt": "hello", "web/note": "first",
		"web/Dockerfile": "FROM scratch\nCOPY app /site\nCOPY note /data/note\nEXPOSE 8080\nENTRYPOINT [\"/site\"]\n",
	} {
		s.write(t, "stacks/"+name, content)
	}
	s.must(t, "deploy")
	key := s.must(t, "exec", "monitor", "--", "cat", "/run/secrets/key").stdout
	if len(key) != 40 {
		t.Fatalf("the generated secret is %q", key)
	}
	// says runs devctl. It checks the exit code, and that the output has the texts and no secret.
	says := func(t *testing.T, command string, code int, texts ...string) {
		t.Helper()
		r := s.run(t, strings.Fields(command)...)
		out := r.stdout + r.stderr
		missing := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return strings.Contains(out, text) })
		if r.code != code || len(missing) > 0 || strings.Contains(out, "hidden-") || strings.Contains(out, key) {
			t.Errorf("%s: exit %d, want %d, no secret, and also %q:\n%s", command, r.code, code, missing, out)
		}
	}

	t.Run("typical files run unchanged", func(t *testing.T) {
		waitForPage(t, web, "site-1 green\n")
		waitForPage(t, web+"/password", "hidden-file")
		waitForPage(t, web+"/store/note", "hello") // at the port that its image exposes
		says(t, "preview --offline --detailed-exitcode", 0)
		says(t, "service list", 0, "site", "orders", "monitor")
		says(t, "service show monitor", 0, "monitor-1", "monitor-2")
	})

	t.Run("each worker has a global instance, and reaches two databases at one port", func(t *testing.T) {
		st := s.complete(t)
		if a, b := home(t, st, "app-monitor-1.service"), home(t, st, "app-monitor-2.service"); a.Name == b.Name {
			t.Errorf("both instances are on %s", a.Name)
		}
		s.must(t, "exec", "monitor-1", "--", "sh", "-ec", "for db in orders users; do redis-cli -h $db -p 5432 set name $db; done")
		r := s.must(t, "exec", "monitor-2", "--", "sh", "-ec", "for db in orders-db users; do redis-cli -h $db -p 5432 get name; done")
		if r.stdout != "orders\nusers\n" {
			t.Errorf("the databases answer %q", r.stdout)
		}
	})

	t.Run("a container has the settings of its service", func(t *testing.T) {
		const script = "id -u; pwd; ulimit -n; df -k --output=size /dev/shm | tail -1; cat /etc/targets; echo; cat /proc/1/comm; " +
			"echo $V149; grep nameserver /etc/resolv.conf; " +
			"touch /tmp/file && echo writable; grep -o ' / [a-z.-]* r[ow]' /proc/mounts | grep -o 'r[ow]$'"
		got := strings.Fields(s.must(t, "exec", "monitor-1", "--", "sh", "-ec", script).stdout)
		got = append(got, strings.Fields(docker(t, "exec", home(t, s.complete(t), "app-monitor-1.service").ID,
			"podman", "inspect", "--format={{.Config.Labels.team}} {{.Config.StopSignal}} {{.HostConfig.Dns}}", "app-monitor-1"))...)
		if want := strings.Fields("1000 /tmp 1000 8192 site podman-init value-149 nameserver 127.0.0.11 writable ro ops SIGINT [198.18.71.1]"); !slices.Equal(got, want) {
			t.Errorf("they are %q, want %q", got, want)
		}
	})

	t.Run("every user can listen on a low port", func(t *testing.T) {
		s.must(t, "exec", "monitor-1", "--", "redis-server", "--port", "80", "--save", "", "--daemonize", "yes")
		poll.Until(t, "it answers", func() error {
			if r := s.run(t, "exec", "monitor-1", "--", "redis-cli", "-p", "80", "ping"); r.stdout != "PONG\n" {
				return errors.New(r.stdout + r.stderr)
			}
			return nil
		})
	})

	t.Run("instances and single runs have limits", func(t *testing.T) {
		p := s.start(t, "run", "monitor", "--", `word='a $b'; echo "${word}"; exec sleep infinity`)
		p.until("the command runs", func() bool { return strings.Contains(p.said.String(), "a $b\n") })
		limited := func(programs int) func() error {
			return func() error {
				var all []string
				for _, worker := range []string{"worker-1", "worker-2"} {
					all = append(all, strings.Fields(docker(t, "exec", node(t, machines, worker).ID, "sh", "-c", limitsScript))...)
				}
				if !slices.Equal(all, slices.Repeat([]string{"50000", "100000", "67108864"}, programs)) {
					return fmt.Errorf("the limits are %v", all)
				}
				return nil
			}
		}
		poll.Until(t, "the kernel limits all three programs", limited(3))
		p.signal(syscall.SIGINT)
		p.end(130)
		poll.Until(t, "Ctrl-C has ended the single run", limited(2))
		p = s.start(t, "run", "monitor", "--", "echo begun; exec sleep infinity")
		p.until("the command runs", func() bool { return strings.Contains(p.said.String(), "begun\n") })
		p.signal(syscall.SIGKILL)
		p.end(-1)
		poll.Until(t, "the single run has ended with its client", limited(2))
		if r := s.run(t, "run", "monitor", "--", "exit 7"); r.code != 7 {
			t.Errorf("a failed command: exit %d\n%s", r.code, r.stderr)
		}
	})

	t.Run("two services cannot publish one port", func(t *testing.T) {
		s.write(t, "stacks/team.yaml", strings.Replace(siteFile, "restart: always", `ports: ["8080:80"]`, 1))
		says(t, "preview", 2, "team.yaml:6", "services.site.ports", "publishes port 8080, as notes does")
		s.write(t, "stacks/team.yaml", siteFile)
	})

	image := s.pushPrivate(t, "bob", "hidden-login")
	s.env = []string{"PRIVATE_IMAGE=" + image, "MANAGED=hidden-command", "LOGIN=bob:hidden-wrong"}
	s.editSpec(t, "monitor.yaml]", "monitor.yaml, changes.yaml]")
	s.write(t, "stacks/web.env", "TOKEN=hidden-other")

	t.Run("previews show fields and hide secrets", func(t *testing.T) {
		fields := []string{"COLOUR=green", "COLOUR=blue", "TOKEN=", "app-private-1", "published: 8081", home(t, s.complete(t), "app-site-1.service").Name}
		says(t, "preview -o markdown", 0, append(fields, "```diff")...)
		s.env = append(s.env, "DOCKER_HOST=unix:///missing")
		says(t, "preview --offline", 0, "environment.COLOUR green → blue", "environment.TOKEN changed")
		says(t, "preview --offline --verbose", 0, append(fields, "Docker was not asked")...)
		s.env = s.env[:len(s.env)-1]
	})

	t.Run("a registry needs its password, and only new layers travel", func(t *testing.T) {
		says(t, "deploy", 1, "pull image", "unauthorized", "x-devctl.login")
		s.env = append(s.env, "LOGIN=bob:hidden-login")
		s.write(t, "stacks/web/note", "second")
		says(t, "deploy", 0, "3 sent to the workers", "(new layers: 1, 0.0 MiB)")
		waitForPage(t, web+"/note", "second")
		waitForPage(t, private+"/note", "first")
		waitForPage(t, private+"/password", "hidden-command")
		sameMachines(t, machines, s.complete(t))
	})

	t.Run("only new layers travel through a bucket", func(t *testing.T) {
		s.sendThroughBucket(t, node(t, machines, "main-1").ID, newestImage(t, "localhost/devctl-services/private"))
	})

	t.Run("a tag stays until --pull, whatever the umask", func(t *testing.T) {
		s.push(t, image)
		if out, err := exec.Command("chmod", "-R", "go=", filepath.Join(s.dir, "stacks")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		before := s.status(t).Deployed
		says(t, "deploy", 0)
		if now := s.status(t).Deployed; now != before {
			t.Errorf("deployment %s became %s", before, now)
		}
		says(t, "preview --pull --verbose", 0, "private: new image", "app-private-1")
		says(t, "deploy --pull", 0, "1 sent to the workers")
		waitForPage(t, private+"/note", "second")
	})

	t.Run("changed secrets update their services", func(t *testing.T) {
		s.write(t, "stacks/password.txt", "hidden-new-file")
		s.env = append(s.env, "MANAGED=hidden-new-command")
		says(t, "deploy", 0)
		waitForPage(t, web+"/password", "hidden-new-file")
		waitForPage(t, private+"/password", "hidden-new-command")
		if now := s.must(t, "exec", "monitor-2", "--", "cat", "/run/secrets/key").stdout; now != key {
			t.Errorf("the generated secret %q became %q", key, now)
		}
	})

	t.Run("all services go back after devctl was killed", func(t *testing.T) {
		before := s.status(t).Deployed
		s.env = append(s.env, "MANAGED=hidden-undone")
		const broken = "none}\n    healthcheck: {test: [CMD, /site, check]}\n    deploy: {update_config: {monitor: 5s}}"
		s.write(t, "stacks/changes.yaml", strings.Replace(changesFile, "blue}", broken, 1))
		p := s.start(t, "deploy")
		s.waitStatus(t, "the controllers have the deployment", func(st api.Status) error {
			if st.Deployed == before && st.Rollback == nil {
				return fmt.Errorf("devctl says:\n%s", &p.said)
			}
			return nil
		})
		p.signal(syscall.SIGKILL)
		s.waitStatus(t, "the services run as before", func(st api.Status) error {
			if st.Rollback == nil || !st.Settled || !st.Healthy {
				return fmt.Errorf("rollback %+v, problems %q", st.Rollback, st.Problems)
			}
			return nil
		})
		waitForPage(t, web, "site-1 blue\n")
		waitForPage(t, private+"/password", "hidden-new-command")
		says(t, "status", 0, "as before")
	})

	t.Run("a container whose health check hangs is replaced", func(t *testing.T) {
		s.write(t, "stacks/changes.yaml", strings.Replace(changesFile, "  private:\n", `  stuck:
    image: ${REDIS_IMAGE}
    entrypoint: [sleep, infinity]
    init: true
    tmpfs: /tmp
    healthcheck: {test: "test ! -e /tmp/hang || sleep 9999", interval: 1s, timeout: 5s, retries: 2}
  private:
`, 1))
		s.env = append(s.env, "MANAGED=hidden-new-command")
		s.must(t, "deploy")
		for _, command := range []string{"touch /tmp/hang", "test ! -e /tmp/hang"} {
			poll.Until(t, command+" works", func() error {
				if r := s.run(t, "exec", "stuck", "--", "sh", "-c", command); r.code != 0 {
					return fmt.Errorf("exit %d: %s", r.code, r.stderr)
				}
				return nil
			})
		}
	})
}

// limitsScript prints the CPU quota, its period and the memory limit of each `sleep infinity` on a node, with cgroup v1 or v2.
const limitsScript = `cd /sys/fs/cgroup
for pid in $(pgrep -xf 'sleep infinity'); do
	group() { grep -E "^[0-9]+:$1:" /proc/$pid/cgroup | grep -oE '(app.slice/app-|system.slice/run-)[^/]+'; }
	if [ -e cgroup.controllers ]; then
		cat $(group)/cpu.max $(group)/memory.max
	else
		cpu=cpu/$(group 'cpu(,cpuacct)?')
		cat $cpu/cpu.cfs_quota_us $cpu/cpu.cfs_period_us memory/$(group memory)/memory.limit_in_bytes
	fi
done`

// waitForPage waits until a URL answers with a text.
func waitForPage(t *testing.T, url, want string) {
	t.Helper()
	poll.Until(t, url+" answers "+want, func() error {
		text, err := fetch(http.DefaultClient, url)
		if err == nil && text != want {
			err = fmt.Errorf("it answers %q", text)
		}
		return err
	})
}

// pushPrivate starts a registry with a password, and pushes the image of the folder web. It returns a name that only the registry has.
func (s *stack) pushPrivate(t *testing.T, user, password string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(s.dir, "registry")
	s.write(t, "registry/users", user+":"+string(hash))
	s.write(t, "registry/config.yml", `version: 0.1
http: {addr: "127.0.0.1:0"}
storage: {filesystem: {rootdirectory: `+dir+`}}
auth: {htpasswd: {realm: test, path: users}}`)
	var log output
	registry := exec.CommandContext(t.Context(), "docker-registry", "serve", "config.yml")
	registry.Dir, registry.Stderr = dir, &log
	if err := registry.Start(); err != nil {
		t.Fatalf("%v: run `scripts/prerequisites test` first", err)
	}
	t.Cleanup(func() { _ = registry.Wait() }) // the end of the test kills it
	var address string
	poll.Until(t, "the registry listens", func() error {
		if address = regexp.MustCompile(`127\.0\.0\.1:[1-9]\d+`).FindString(log.String()); address == "" {
			return fmt.Errorf("it says: %s", &log)
		}
		return nil
	})
	s.write(t, "registry/config.json", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, address, base64.StdEncoding.EncodeToString([]byte(user+":"+password))))
	image := address + "/private:1"
	s.push(t, image)
	return image
}

// push gives a name in the registry of pushPrivate to a new image of the folder web.
func (s *stack) push(t *testing.T, image string) {
	t.Helper()
	id := buildLikeDevctl(t, "--label=test="+rand.Text(), "--tag="+image, filepath.Join(s.dir, "stacks", "web"))
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", "--force", id[strings.LastIndex(id, ":")+1:]).Run() }) // it may not have been pulled
	docker(t, "--config", filepath.Join(s.dir, "registry"), "push", image)
	docker(t, "rmi", "--force", image)
}

// buildLikeDevctl builds an image, and returns its ID. It prefers BuildKit too, because builders share no layers.
func buildLikeDevctl(t *testing.T, args ...string) string {
	t.Helper()
	args = append([]string{"build", "--quiet"}, args...)
	for _, folder := range filepath.SplitList(os.Getenv("PATH")) {
		build := exec.Command(filepath.Join(folder, "docker"), args...)
		build.Env = append(os.Environ(), "DOCKER_BUILDKIT=1")
		if id, err := build.Output(); err == nil {
			return strings.TrimSpace(string(id))
		}
	}
	return docker(t, args...)
}

// sendThroughBucket sends an image with two layers to a node's podman as on a cloud, and then the site's image with one other layer.
func (s *stack) sendThroughBucket(t *testing.T, node, first string) {
	var requests output
	fake := gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/layers/") {
			fmt.Fprintln(&requests, r.Method, r.URL.RawQuery)
		}
		fake.ServeHTTP(w, r)
	}))
	defer server.Close()
	engine, err := dockerengine.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	store := bundle.Store{
		Sign: func(string) string { return "signed" },
		Buckets: func(context.Context, api.Platform, string) (bundle.Client, error) {
			key := func(context.Context) (sdk.Credentials, error) {
				return sdk.Credentials{AccessKeyID: "id", SecretAccessKey: "secret"}, nil
			}
			return aws.Client{Region: "test", Endpoint: func(string) string { return server.URL }, Credentials: sdk.CredentialsProviderFunc(key)}, nil
		},
	}
	loader := imageload.Loader{Open: digitalocean.Open, Podman: filepath.Join(s.dir, "podman"), Dir: t.TempDir(), Stall: poll.Limit, Log: slog.New(slog.NewTextHandler(&requests, nil))}
	loader.Store = storeOf(t, node)
	writePodmanOf(t, node, loader.Podman)
	for _, image := range []string{first, newestImage(t, "localhost/devctl-services/site")} {
		at := bundle.Location{Bucket: "stack", Key: "services/" + api.ImageArchive(image)}
		if _, err := store.UploadLayers(t.Context(), []string{image}, func(string) bundle.Location { return at }, engine, func(string) {}); err != nil {
			t.Fatal(err)
		}
		if err := loader.Load(t.Context(), image, server.URL+"/"+at.String()+"?a/b"); err != nil {
			t.Fatal(err)
		}
	}
	if all := requests.String(); strings.Count(all, "PUT") != 3 || strings.Count(all, "GET signed") != 3 {
		t.Errorf("want three uploads and three downloads of layers:\n%s", all)
	}
}

// newestImage returns the name of Docker's newest image in a repository.
func newestImage(t *testing.T, repository string) string {
	t.Helper()
	name, _, _ := strings.Cut(docker(t, "images", "--format={{.Repository}}:{{.Tag}}", repository), "\n")
	return name
}
