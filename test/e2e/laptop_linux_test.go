package e2e

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

const laptopCompose = `services:
  admin: {build: web, expose: [8080], x-devctl: {host: admin.localhost, auth: true}}
  web:
    build: web
    ports: ['8080:8080', '5353:7/udp']
    environment: {COLOUR: red, ECHO: ':7'}
    volumes: ['notes:/data']
    scale: 2
    x-devctl: {host: shop.localhost, postgres: shop}
volumes: {notes: {x-devctl: {replicated: true}}}
`

// laptop has a project from `devctl init`, and its Docker is in a vm.
type laptop struct {
	*stack
	vm       vm
	database string // its URL
}

// TestDockerInVM uses stacks whose addresses cannot be reached, as with Docker Desktop and Colima.
func TestDockerInVM(t *testing.T) {
	v := vm(os.Getenv(vmVariable))
	if v == "" {
		t.Parallel()
		newLaptopProject(t).must(t, "images") // the vm has no internet
		startVM(t).rerunOnLaptop(t)
		return
	}
	v.attach(t)
	l := &laptop{stack: newLaptopProject(t), vm: v}
	l.upWithTakenPorts(t)
	t.Run("printed addresses", l.printedAddresses)
	t.Run("trust", l.trust)
	t.Run("login and console", l.loginAndConsole)
	t.Run("chaos", l.chaosBehindGateway)
	if !t.Run("stop and start", l.stopAndStart) {
		l.must(t, "stack", "start") // for the other steps
	}
	t.Run("sleep", l.sleep)
	t.Run("restart of Docker", l.restartDocker)
	t.Run("main job next to it", l.mainJob)
	t.Run("on Linux itself", l.withoutGateway)
	l.finish(t)
	l.must(t, "destroy", "--yes", "--no-backup")
	if left := docker(t, "ps", "--all", "--format", "{{.Names}}"); left != "" {
		t.Errorf("destroy has left %s", left)
	}
}

func newLaptopProject(t *testing.T) *stack {
	t.Helper()
	s := newStack(t, "e2elaptop", "198.18.100.0/24")
	s.within = []string{"env"} // only devctl reaches the controllers
	program.Must(t, "rm", "-r", s.dir+"/Pulumi.yaml", s.dir+"/stacks")
	s.write(t, "web/Dockerfile", "FROM scratch\nCOPY app /app\nENTRYPOINT [\"/app\"]\n")
	compile(t, filepath.Join(s.dir, "web", "app"), "./testdata/app")
	s.write(t, "compose.yaml", laptopCompose)
	s.must(t, "init")
	s.editSpec(t, mustFind(t, `198\S+`, s.read(t, s.specFile())), s.cidr)
	s.editSpec(t, "min: 1", "min: 2")
	return s
}

// mustFind returns the first match of a pattern.
func mustFind(t *testing.T, pattern, text string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindString(text)
	if match == "" {
		t.Fatalf("%s is not in:\n%s", pattern, text)
	}
	return match
}

// awaitClient repeats an ordinary client until it prints a text.
func awaitClient(t *testing.T, want, name string, args ...string) {
	t.Helper()
	poll.Until(t, name+" prints "+want, func() error {
		out, err := program.Output(name, args...)
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("it prints %q", out)
		}
		return err
	})
}

// curl waits until a URL shows a text, and checks its certificate.
func (s *stack) curl(t *testing.T, url, want string) {
	t.Helper()
	s.write(t, "ca.pem", s.outputs(t).CA)
	awaitClient(t, want, "curl", "-sSL", "--noproxy", "*", "--max-time", "20", "--cacert", s.dir+"/ca.pem", url)
}

func occupy(t *testing.T, address string) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

func (l *laptop) upWithTakenPorts(t *testing.T) {
	occupy(t, "127.0.0.1:8080")
	https := occupy(t, "127.0.0.1:443")
	mustFind(t, "the hosts need 127.0.0.1:443, but another program", l.run(t, "up", "--yes").stderr)
	if _, err := net.Dial("tcp", l.endpoint()+":8080"); !errors.Is(err, syscall.ENETUNREACH) {
		t.Fatalf("the endpoint must be unreachable, but a connection gives %v", err)
	}
	_ = https.Close()
	printed := l.must(t, "up", "--yes").stdout
	t.Log(printed)
	for _, address := range []string{"http://127.0.0.1:8180", "127.0.0.1:5353/udp", "https://shop.localhost"} {
		mustFind(t, address, printed)
	}
	l.database = mustFind(t, `postgresql://\S+`, l.must(t, "postgres", "show", "shop", "--show-secrets").stdout)
	awaitClient(t, "INSERT", "psql", l.database, "-c", "CREATE TABLE notes (note text); INSERT INTO notes VALUES ('kept')")
	l.must(t, "exec", "worker-1", "--", "sh", "-c", "echo kept >/var/lib/devctl-volumes/notes/_data/note")
	l.hasItsData(t)
}

// hasItsData only uses ordinary clients, so devctl repairs nothing.
func (l *laptop) hasItsData(t *testing.T) {
	t.Helper()
	awaitClient(t, "kept", "psql", l.database+"&connect_timeout=10", "-c", "UPDATE notes SET note = note RETURNING note")
	l.curl(t, "https://shop.localhost/note", "kept")
	for _, instance := range []string{"web-1", "web-2"} {
		l.curl(t, "http://127.0.0.1:8180", instance)
	}
}

func (l *laptop) printedAddresses(t *testing.T) {
	l.curl(t, "http://shop.localhost", "red")
	stats := l.outputs(t).Stats
	l.curl(t, strings.Replace(stats.URL, "//", "//stats:"+stats.Password+"@", 1), "HAProxy")
	awaitClient(t, "red ping", "bash", "-c", "exec 3<>/dev/udp/127.0.0.1/5353; echo ping >&3; timeout 5 head -n 1 <&3")
	cache := mustFind(t, `redis://\S+`, l.must(t, "redis", "create", "cache").stdout)
	awaitClient(t, "PONG", "redis-cli", "-u", cache, "PING")
	for _, command := range []string{"outputs", "service list", "redis list", "postgres list"} {
		if out := l.must(t, strings.Fields(command)...).stdout; strings.Contains(out, l.endpoint()) {
			t.Errorf("%s prints an address that cannot be reached:\n%s", command, out)
		}
	}
	for _, p := range l.vm.ports() {
		if !p.loopback {
			t.Errorf("%+v is open beyond the loopback", p)
		}
	}
	mustFind(t, "kept", l.must(t, "postgres", "connect", "shop", "-c", "TABLE notes").stdout)
	mustFind(t, "available on Docker's machine", l.must(t, "doctor").stdout)
}

// trust runs with a copy of /etc, so this machine stays as it is.
func (l *laptop) trust(t *testing.T) {
	const script = `export HOME=$0; cp -a /etc ~; mount --bind ~/etc /etc; mount -t tmpfs none /usr/local/share/ca-certificates
"$@"
env -i curl -sS https://shop.localhost
openssl x509 -noout -ext nameConstraints -in /usr/local/share/ca-certificates/devctl-*
! grep shop.localhost /etc/hosts`
	private := *l.stack
	private.within = []string{"unshare", "--mount", "sh", "-ec", script, t.TempDir()}
	mustFind(t, "(?s)web-. red.*Permitted.*DNS:shop.localhost", private.must(t, "trust").stdout)
}

func (l *laptop) loginAndConsole(t *testing.T) {
	b := browser.Start(t, "127.0.0.1", browser.AnyCertificate)
	l.must(t, "access", "grant", "alice@example.com", "--file", "alice.json")
	l.must(t, "--access", "alice.json", "status")
	p := b.Open(t, strings.TrimSpace(l.must(t, "access", "link", "alice@example.com").stdout), 1000)
	p.Shows("Sign in as alice@example.com")
	p.Click("button")
	p.Shows("admin-1")
	l.openConsole(t, b)
}

// mainJob runs a stack with a Redis Cluster next to the laptop's, with the same ports.
func (l *laptop) mainJob(t *testing.T) {
	s := newStack(t, "e2esecond", "198.18.101.0/24")
	s.within = l.within
	s.lean(t)
	occupy(t, "127.0.0.1:7101") // as another Redis Cluster would
	services := strings.Replace(site, "x-devctl: {", "x-devctl: {host: second.localhost, ", 1)
	s.serve(t, services)
	web := mustFind(t, "http://127.0.0.1:8280", s.must(t, "up", "--yes").stdout)
	s.curl(t, "https://second.localhost", "green")
	l.hasItsData(t)
	writeAndReadBack(t, s.client(t), "main")
	followsRedirects := func(flags ...string) {
		t.Helper()
		for i := range 10 { // keys of all shards
			args := append(flags, "-c", "--no-raw", "-u", s.outputs(t).Redis.URL, "GET", fmt.Sprint("main-", i))
			awaitClient(t, fmt.Sprintf(`"%d"`, i), "redis-cli", args...)
		}
	}
	followsRedirects()

	st := s.healthy(t, s.nodeCount(t))
	lost := []string{node(t, st, st.Redis.Shards[0].Primary.Node).ID, node(t, st, st.Endpoint.Holder).ID}
	remove(t, lost...) // the supervisor needs Docker's socket to bring them back
	followsRedirects()
	s.healthy(t, s.nodeCount(t), time.Now())
	readBack(t, s.client(t), "main")

	waitForPage(t, web, "web-2 green\n")
	if soaking() { // TestMainJob does this without a gateway
		stop := load(t, web)
		s.write(t, "stacks/team.yaml", strings.Replace(services, "green", "blue", 1))
		s.must(t, "deploy")
		waitForPage(t, web, "web-2 blue\n")
		stop()
	}
	mustFind(t, "3 shards", s.must(t, "verify").stdout)
	s.must(t, "backup", "create")

	s.editSpec(t, "devctl:endpoint:\n", "devctl:endpoint:\n    tls: required\n")
	s.must(t, "up", "--yes")
	followsRedirects("--cacert", s.dir+"/ca.pem")
	mustFind(t, "7", s.must(t, "redis", "send", "GET", "main-7").stdout)
}

func (l *laptop) chaosBehindGateway(t *testing.T) {
	size.Repeat(t, "TestChaos and TestPostgres do this without a gateway")
	l.must(t, "postgres", "switchover", "shop")
	l.hasItsData(t)
	poll.Until(t, "an instance survives its crash", func() error {
		if r := l.run(t, "chaos", "instance", "web", "--run", "--yes"); r.code != 0 || !strings.Contains(r.stdout, "postgres shop") {
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
}

func (l *laptop) stopAndStart(t *testing.T) {
	before := l.healthy(t, 3)
	l.must(t, "stack", "stop")
	l.vm.stopDocker(t)
	l.vm.awaitDocker(t)
	mustFind(t, "is stopped; run `devctl stack start", l.run(t, "status").stderr)
	mustFind(t, "stopped", l.must(t, "stack", "ls").stdout)
	if running := docker(t, "ps", "--format", "{{.Names}}"); running != "" {
		t.Errorf("these still run: %s", running)
	}
	mustFind(t, "http://127.0.0.1:8180", l.must(t, "stack", "start").stdout)
	program.Must(t, "psql", l.database, "-c", "UPDATE notes SET note = note") // at the first attempt
	l.hasItsData(t)
	l.must(t, "stack", "stop")
	l.must(t, "up", "--yes")
	l.hasItsData(t)
	sameMachines(t, before, l.healthy(t, 3))
}

func (l *laptop) sleep(t *testing.T) {
	all := strings.Fields(docker(t, "ps", "--quiet"))
	pause(t, all...)
	time.Sleep(time.Minute) // the fault: longer than all leases and watchdogs
	docker(t, append([]string{"unpause"}, all...)...)
	l.healsByItself(t)
}

func (l *laptop) restartDocker(t *testing.T) {
	l.vm.stopDocker(t)
	l.vm.awaitDocker(t)
	l.healsByItself(t)
}

func (l *laptop) healsByItself(t *testing.T) {
	begun := time.Now()
	l.hasItsData(t)
	l.healthy(t, 3, begun)
	file := "/var/lib/devctl-volumes/notes/_data/" + api.HashOf(t.Name())
	docker(t, "exec", "devctl-"+l.name+"-worker-2", "touch", file)
	awaitClient(t, file, "docker", "exec", "devctl-"+l.name+"-worker-1", "ls", file)
}

// withoutGateway runs devctl in the vm's network, where it reaches the stack. Only the hosts need the loopback there.
func (l *laptop) withoutGateway(t *testing.T) {
	remove(t, "devctl-router", "devctl-"+l.name+"-gateway")
	inside := *l.stack
	inside.within = []string{"nsenter", "--net=" + l.vm.proc("ns/net")}
	mustFind(t, "http://"+l.endpoint()+":8080", inside.must(t, "stack", "start").stdout)
	if gateway := docker(t, "ps", "--all", "--quiet", "--filter", "name=gateway"); gateway != "" {
		t.Error("the stack has a gateway again")
	}
	l.curl(t, "https://shop.localhost", "red")
}
