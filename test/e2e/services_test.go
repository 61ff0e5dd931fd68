package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

const team = `services:
  web:
    build: ./web
    ports: [{target: 8080, published: "8080", app_protocol: http}]
    environment: {COLOUR: green, WARM_UP: 1s}
    stop_grace_period: 1m
    secrets: [password]
    healthcheck: {test: ["CMD", "/app", "check"], interval: 2s}
    depends_on: {store: {condition: service_healthy}}
    deploy: {replicas: 2, update_config: {monitor: 10s}}
  store:
    build: ./web
    ports: ["8443:8080"]
    volumes: ["data:/data"]
    mem_limit: 64m
    x-devctl: {egress: [], certificate: stack}
  alert: {build: ./web, x-devctl: {watch: [store]}}
volumes: {data: }
secrets:
  password: {environment: TEAM_PASSWORD}
`

// TestServices runs the services of a Compose file, changes them under load, breaks them, and removes them.
func TestServices(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eteam", "198.18.88.0/24")
	if !soaking() { // only a soak lets a data node hang, and loses a majority
		s.withoutRedis(t)
		s.withOneMain(t)
	}
	s.env = []string{"TEAM_PASSWORD=geheim"}
	s.serve(t, team)
	up := s.must(t, "up", "--yes")
	web := "http://" + s.endpoint() + ":8080"
	if !strings.Contains(up.stdout, strings.TrimPrefix(web, "http://")) {
		t.Errorf("up does not say where web is:\n%s", up.stdout)
	}
	s.healthy(t, s.nodeCount(t))
	worker := s.atWorker(web)

	t.Run("services answer, and find each other and their secrets", func(t *testing.T) {
		seen := map[string]bool{}
		poll.Until(t, "both instances answer", func() error {
			text, err := fetch(http.DefaultClient, web)
			seen[text] = true
			if !seen["web-1 green\n"] || !seen["web-2 green\n"] {
				return fmt.Errorf("the answers are %v: %w", seen, err)
			}
			return nil
		})
		for path, want := range map[string]string{"/store/": "store-1 \n", "/password": "geheim"} {
			if text, err := fetch(http.DefaultClient, worker+path); err != nil || text != want {
				t.Errorf("%s answers %q, want %q: %v", path, text, want, err)
			}
		}
		trust := s.trust(t)
		trust.ServerName = s.status(t).Endpoint.Address // as in the certificate
		secure := &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}
		if text, err := fetch(secure, strings.NewReplacer("http:", "https:", ":8080", ":8443").Replace(worker)); err != nil || text != "store-1 \n" {
			t.Errorf("store answers %q with TLS: %v", text, err)
		}
		if logs := s.must(t, "logs", "web").stdout; strings.Count(logs, " started") != 2 || !strings.Contains(logs, "web-1  | ") || !strings.Contains(logs, "web-2  | ") {
			t.Errorf("the logs of web are:\n%s", logs)
		}
	})

	t.Run("containers learn the new address of their bridge", func(t *testing.T) {
		const file = "/proc/sys/net/ipv4/conf/podman0/arp_notify"
		if r := s.must(t, "exec", "worker-1", "--", "cat", file); r.stdout != "1\n" {
			t.Errorf("%s is %q: when one container ends, others may be unreachable for a while", file, r.stdout)
		}
	})

	t.Run("workers give up connections to a lost machine", func(t *testing.T) {
		const file = "/proc/sys/net/ipv4/tcp_retries2"
		if r := s.must(t, "exec", "worker-1", "--", "cat", file); r.stdout != "6\n" {
			t.Errorf("%s is %q", file, r.stdout)
		}
	})

	t.Run("containers reach only what they may, and never the cloud's metadata", func(t *testing.T) {
		const metadata, outside = "169.254.169.254", "203.0.113.7"
		st := s.healthy(t, s.nodeCount(t))
		here := home(t, st, "app-store-1.service")
		neighbour := "web-1"
		if home(t, st, "app-web-1.service").Name != here.Name {
			neighbour = "web-2"
		}
		// The other worker gets both addresses, and web answers there.
		there := st.Nodes[slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return n.Role == api.RoleWorker && n.Name != here.Name })]
		for _, address := range []string{metadata, outside} {
			s.must(t, "exec", there.Name, "--", "ip", "address", "add", address+"/32", "dev", "lo")
			s.must(t, "exec", here.Name, "--", "ip", "route", "add", address, "via", there.Address)
			s.must(t, "exec", here.Name, "--", "curl", "--fail", "--silent", "--show-error", "http://"+address+":8080")
		}
		s.must(t, "exec", neighbour, "--", "/app", "get", "http://"+outside+":8080")
		s.must(t, "exec", "store", "--", "/app", "get", "http://web:8080")
		for _, command := range [][]string{
			{"exec", neighbour, "--", "/app", "get", "http://" + metadata + ":8080"},
			{"exec", "store", "--", "/app", "get", "http://" + metadata + ":8080"},
			{"exec", "store", "--", "/app", "get", "http://" + outside + ":8080"},
			{"run", "store", "--", "get", "http://" + outside + ":8080"},
		} {
			if r := s.run(t, command...); r.code == 0 || !strings.Contains(r.stderr, "no route to host") {
				t.Errorf("%v: exit %d\n%s%s", command, r.code, r.stdout, r.stderr)
			}
		}
	})

	if soaking() { // it takes two minutes
		t.Run("agents restart the servers that hang", func(t *testing.T) {
			s.must(t, "redis", "create", "hung", "--replicas", "1")
			s.hang(t, hung{"worker-2", "^haproxy ", `haproxy|services-proxy|database-proxy`}, hung{"worker-1", "^redis-server ", `sentinel|app-hung`},
				hung{"data-1", "^redis-server ", `redis-|sentinel`}, hung{"main-1", "^/usr/local/bin/devctld (controller|etcd-gate)", `controller|gate`},
				hung{"main-2", "^/usr/local/bin/etcd ", `etcd`})
			s.must(t, "redis", "delete", "hung", "--yes")
		})
	}

	t.Run("an update fails no request", func(t *testing.T) {
		s.env = []string{"TEAM_PASSWORD=neu"}
		s.write(t, "stacks/team.yaml", strings.Replace(team, "green", "blue", 1))
		preview := s.must(t, "deploy", "--preview", "--verbose").stdout
		if !strings.Contains(preview, "+ COLOUR=blue") || strings.Contains(preview, "neu") {
			t.Errorf("the preview is:\n%s", preview)
		}
		stop := load(t, worker)
		var reports []*traffic // proxies cannot repeat them, and the service does not wait for them itself
		for range 2 {
			reports = append(reports, startTraffic(t, "slow requests", requests(http.MethodPost, worker+"/report")))
		}
		s.must(t, "deploy")
		stop()
		for _, r := range reports {
			r.faultless(t)
		}
		if text, err := fetch(http.DefaultClient, worker+"/password"); err != nil || text != "neu" {
			t.Errorf("the password is %q: %v", text, err)
		}
	})

	t.Run("after a broken version, all services run as before", func(t *testing.T) {
		size.Repeat(t, "TestMainJob rolls back under load, and TestCompose several services")
		broken := strings.NewReplacer("green", "none", "  store:\n", "  extra: {build: ./web}\n  store:\n").Replace(team)
		s.write(t, "stacks/team.yaml", broken)
		stop := load(t, worker)
		if r := s.run(t, "deploy"); r.code != 1 || !strings.Contains(r.stderr, "there is no such colour") || !strings.Contains(r.stderr, "run as before") {
			t.Errorf("deploy: exit %d\n%s", r.code, r.stderr)
		}
		stop()
		if text, err := fetch(http.DefaultClient, worker); err != nil || !strings.Contains(text, "blue") {
			t.Errorf("web answers %q: %v", text, err)
		}
		s.waitStatus(t, "the stack is healthy with the old services", func(st api.Status) error {
			if !st.Healthy || !st.Settled || len(st.Services) != 3 {
				return fmt.Errorf("healthy %v, settled %v, services %+v", st.Healthy, st.Settled, st.Services)
			}
			return nil
		})
	})

	t.Run("neither a new name nor a change of the only instance fails a request", func(t *testing.T) {
		shop := strings.NewReplacer("  web:\n", "  shop:\n", "{replicas: 2, update_config: {monitor: 10s}}", "{update_config: {order: start-first}}").Replace(team)
		s.write(t, "stacks/team.yaml", shop)
		stop := load(t, worker)
		s.must(t, "deploy")
		stop()
		if text, err := fetch(http.DefaultClient, worker); err != nil || !strings.HasPrefix(text, "shop-") {
			t.Errorf("the answer is %q: %v", text, err)
		}
		if st := s.status(t); st.Rollback != nil || len(st.Services) != 3 {
			t.Errorf("services %+v, rollback %+v", st.Services, st.Rollback)
		}
		// The only instance changes. Its successor has no check, and listens later than a new version is watched.
		shop = strings.NewReplacer("green", "blue", "WARM_UP: 1s", "BOOT: 10s", "    healthcheck:", "    # healthcheck:").Replace(shop)
		s.write(t, "stacks/team.yaml", shop)
		stop = load(t, worker)
		s.must(t, "deploy")
		stop()
		if text, err := fetch(http.DefaultClient, worker); err != nil || text != "shop-1 blue\n" {
			t.Errorf("the answer is %q: %v", text, err)
		}
		poll.Until(t, "the old instance has stopped after the new one began to listen", func() error {
			if logs := s.run(t, "logs", "shop").stdout; strings.LastIndex(logs, " stops") < strings.LastIndex(logs, " listens") {
				return fmt.Errorf("the logs are:\n%s", logs)
			}
			return nil
		})
	})

	t.Run("a lost machine's services come back with their data", func(t *testing.T) {
		s.write(t, "stacks/team.yaml", team) // with an instance of web on each worker
		s.must(t, "deploy")
		home := home(t, s.healthy(t, s.nodeCount(t)), "app-store-1.service")
		s.must(t, "run", "store", "--", "note", "kept")
		begun, supervisor := time.Now(), "devctl-"+s.name+"-supervisor"
		pause(t, supervisor) // it would replace the machine at once
		remove(t, home.ID)
		poll.Until(t, "a deployment succeeds, and says what is down", func() error {
			if r := s.run(t, "deploy", "--timeout", "5s"); r.code != 0 || !strings.Contains(r.stderr, "service store has 0 of 1") {
				return fmt.Errorf("exit %d\n%s", r.code, r.stderr)
			}
			return nil
		})
		s.awaitOutput(t, "store waits for "+home.Name+", which has its volume data", "status")
		poll.Until(t, "the other instance of web answers all requests", func() error {
			for range 20 {
				// A request that first goes to the lost instance takes 4 s.
				if _, err := fetch(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 3 * time.Second}, web); err != nil {
					return err
				}
			}
			return nil
		})
		docker(t, "unpause", supervisor)
		s.healthy(t, s.nodeCount(t), begun)
		poll.Until(t, "the data is there", func() error {
			if text, err := fetch(http.DefaultClient, web+"/store/note"); err != nil || text != "kept" {
				return fmt.Errorf("store answers %q: %w", text, err)
			}
			return nil
		})
		poll.Until(t, "the watcher of store has run when it was down, and when it was up again", func() error {
			return told(t, s, "alert", "store "+home.Address+" down", "store "+home.Address+" up")
		})
	})

	t.Run("a watcher runs once, although the leader changes in the middle", func(t *testing.T) {
		home := home(t, s.healthy(t, s.nodeCount(t)), "app-store-1.service")
		mark := func(state string) {
			s.must(t, "service", "mark", "store", state)
			want := regexp.MustCompile(`stack e2eteam, zone ` + home.Zone + `, at 2\S+Z, because .* is ` + state + `: somebody has marked it`)
			poll.Until(t, "the watcher has begun", func() error {
				if logs := s.run(t, "logs", "alert").stdout; !want.MatchString(logs) {
					return fmt.Errorf("its logs are:\n%s", logs)
				}
				return nil
			})
		}
		s.must(t, "exec", "store", "--", "/app", "note", "wait") // so the run does not end
		mark("down")
		for _, id := range s.mains(t) {
			docker(t, "exec", id, "systemctl", "restart", "devctl-controller")
		}
		s.complete(t)
		s.must(t, "exec", "store", "--", "/app", "note", "kept")
		mark("up") // its run comes after the first one
		if err := told(t, s, "alert"); err != nil {
			t.Error(err)
		}
		s.must(t, "service", "mark", "store", "auto")
	})

	t.Run("a service that takes too much memory starts again, and harms nothing else", func(t *testing.T) {
		s.must(t, "redis", "create", "near", "--replicas", "1") // one copy on each worker
		defer s.must(t, "redis", "delete", "near", "--yes")
		home := home(t, s.healthy(t, s.nodeCount(t)), "app-store-1.service")
		others := func() string {
			return docker(t, "exec", home.ID, "systemctl", "show", "--property=Id,MainPID", "devctl-agent", "haproxy", "services-proxy", "app-near*")
		}
		before, logs := others(), s.start(t, "logs", "store", "--follow")
		if !strings.Contains(before, "app-near") {
			t.Errorf("no Redis runs on %s:\n%s", home.Name, before)
		}
		starts := func(least int) func() error {
			return func() error {
				if strings.Count(logs.said.String(), " started") < least {
					return fmt.Errorf("it has printed:\n%s", &logs.said)
				}
				return nil
			}
		}
		poll.Until(t, "logs --follow shows the first start", starts(1))
		if text, err := fetch(http.DefaultClient, worker+"/store/eat"); err == nil {
			t.Errorf("it has more memory than it may: %q", text)
		}
		poll.Until(t, "it is back", func() error {
			_, err := fetch(http.DefaultClient, web+"/store/")
			return err
		})
		poll.Until(t, "logs --follow shows the second start", starts(2))
		s.caused = "at its memory limit of 64 MiB"
		s.waitStatus(t, "the status tells of the kill", func(st api.Status) error {
			if !slices.ContainsFunc(st.Problems, s.isCaused) {
				return fmt.Errorf("its problems are %q", st.Problems)
			}
			return nil
		})
		if after := others(); !slices.Equal(slices.Sorted(strings.Lines(after+"\n")), slices.Sorted(strings.Lines(before+"\n"))) {
			t.Errorf("the node's own services were\n%s\nand are\n%s", before, after)
		}
	})

	t.Run("a volume comes back from its backup", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "data.tar")
		s.must(t, "volume", "backup", "data", file)
		if r := s.run(t, "volume", "restore", "data", file); r.code != 1 || !strings.Contains(r.stderr, "already has a volume") {
			t.Errorf("restore into a volume with data: exit %d\n%s", r.code, r.stderr)
		}
		s.must(t, "volume", "restore", "copy", file)
		s.write(t, "stacks/team.yaml", strings.NewReplacer("data:/data", "copy:/data", "{data: }", "{copy: }").Replace(team))
		s.must(t, "deploy")
		if text, err := fetch(http.DefaultClient, worker+"/store/note"); err != nil || text != "kept" {
			t.Errorf("the copy has the note %q: %v", text, err)
		}
		s.must(t, "volume", "rm", "data", "--yes")
		if list := s.must(t, "volume", "list").stdout; strings.Contains(list, "data") || !strings.Contains(list, "copy") {
			t.Errorf("the volumes are\n%s", list)
		}
	})

	t.Run("services that end by themselves run when they should", func(t *testing.T) {
		s.write(t, "stacks/team.yaml", strings.NewReplacer("data:/data", "copy:/data", "{data: }", "{copy: }",
			"{store: {", "{mark: {condition: service_completed_successfully}, store: {",
			"  store:\n", `  mark: {build: ./web, command: [note, marked], volumes: ["copy:/data"]}
  tick: {build: ./web, command: [the, clock, ticks], x-devctl: {schedule: "* * * * *"}}
  store:
`).Replace(team))
		s.must(t, "deploy")
		if text, err := fetch(http.DefaultClient, worker+"/store/note"); err != nil || text != "marked" {
			t.Errorf("after the deployment, the note is %q: %v", text, err)
		}
		s.must(t, "exec", "store", "--", "/app", "note", "changed")
		s.must(t, "run", "mark")
		if text, err := fetch(http.DefaultClient, worker+"/store/note"); err != nil || text != "marked" {
			t.Errorf("after another run, the note is %q: %v", text, err)
		}
	})

	t.Run("a service that ends by itself runs another command", func(t *testing.T) {
		s.must(t, "run", "mark", "--", "note", "by hand")
		if note := s.must(t, "run", "mark", "--", "get", "http://store:8080/note").stdout; note != "by hand" {
			t.Errorf("the note is %q", note)
		}
	})

	t.Run("logs --follow shows later runs, and ends on the nodes too", func(t *testing.T) {
		readers := func(want int) func() error {
			return func() error {
				for _, n := range s.status(t).Nodes {
					if got := docker(t, "exec", n.ID, "sh", "-c", "pgrep -cf '^journalctl .*app-tick.*--follow' || true"); strings.TrimSpace(got) != fmt.Sprint(want) {
						return fmt.Errorf("%s runs journalctl %s times", n.Name, got)
					}
				}
				return nil
			}
		}
		logs := s.start(t, "logs", "tick", "--follow")
		poll.Until(t, "all nodes send their logs", readers(1))
		poll.Until(t, "tick runs", func() error {
			if r := s.run(t, "run", "tick"); r.code != 0 { // its schedule may run it now
				return errors.New(r.stderr)
			}
			return nil
		})
		runs := event.FindAllString(s.must(t, "logs", "tick").stdout, -1)
		logs.until("it shows all runs", func() bool {
			return !slices.ContainsFunc(runs, func(run string) bool { return !strings.Contains(logs.said.String(), run) })
		})
		logs.signal(syscall.SIGINT)
		logs.end(0)
		poll.Until(t, "no node sends its logs", readers(0))
	})

	t.Run("a mistake changes nothing", func(t *testing.T) {
		before := s.status(t).Deployed
		s.write(t, "stacks/team.yaml", strings.Replace(team, "\nvolumes: {data", "\n  other: {nmae: x}\nvolumes: {data", 1))
		for _, command := range [][]string{{"config", "check"}, {"deploy"}, {"up", "--yes"}} {
			if r := s.run(t, command...); r.code == 0 || !strings.Contains(r.stderr, "team.yaml:18") {
				t.Errorf("%v: exit %d\n%s", command, r.code, r.stderr)
			}
		}
		for service, want := range map[string][]string{
			"{build: ./web, mem_limit: 9000g}":     {"the memory limit of other", "worker-1 has", "worker-2 has"},
			`{build: ./web, ports: ["8443:8080"]}`: {"8443", "store", "other"},
		} {
			s.write(t, "stacks/team.yaml", strings.Replace(team, "services:\n", "services:\n  other: "+service+"\n", 1))
			r := s.run(t, "deploy")
			if r.code == 0 || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(r.stderr, text) }) {
				t.Errorf("%s must be refused with %q: exit %d\n%s", service, want, r.code, r.stderr)
			}
		}
		if after := s.status(t).Deployed; after != before {
			t.Errorf("deployment %s became %s", before, after)
		}
	})

	t.Run("a schedule is obeyed, and logs knows a service that is no longer in the file", func(t *testing.T) {
		var ticks []string
		poll.Until(t, "tick has run for its schedule", func() error {
			logs := s.run(t, "logs", "tick").stdout
			if ticks = regexp.MustCompile(`at \S+:00Z, because its schedule`).FindAllString(logs, -1); len(ticks) == 0 {
				return fmt.Errorf("its logs are:\n%s", logs)
			}
			return told(t, s, "tick", "the clock ticks")
		})
		if once := lists.Union(ticks); len(once) != len(ticks) {
			t.Errorf("it has run twice for one time: %q", ticks)
		}
	})

	s.step(t, "an interrupted run starts again with the same number", interruptRun)
	if soaking() { // it takes three minutes
		s.step(t, "nothing runs without a majority, and missed times run once", loseMajority)
	}

	s.step(t, "a failed task degrades the stack until it succeeds", failTask)

	if soaking() { // TestTutorial runs another example
		s.step(t, "the guestbook works", guestbook)
	}
	t.Run("services that are no longer in the spec end", func(t *testing.T) {
		s.editSpec(t, "  devctl:services: [team.yaml]\n", "")
		s.must(t, "deploy")
		for _, n := range s.healthy(t, s.nodeCount(t)).Nodes {
			for _, u := range n.Units {
				if strings.HasPrefix(u.Name, api.InstancePrefix) {
					t.Errorf("%s still runs on %s", u.Name, n.Name)
				}
			}
		}
	})
}

// guestbook runs the example in place of the stack's services.
func guestbook(t *testing.T, s *stack) {
	example, err := filepath.Abs("../../examples/guestbook/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	compile(t, filepath.Dir(example)+"/", "../../examples/guestbook")
	images, err := exec.Command("docker", "images", "-q", "localhost/devctl/redis").Output()
	if err != nil || len(images) == 0 {
		t.Fatalf("find an image with Redis: %v", err)
	}
	s.env = []string{"REDIS_IMAGE=" + strings.Fields(string(images))[0]}
	s.editSpec(t, "[team.yaml]", "["+example+"]")
	defer s.editSpec(t, "["+example+"]", "[team.yaml]")
	s.must(t, "deploy")
	poll.Until(t, "the page takes an entry and shows it", func() error {
		resp, err := http.PostForm("http://"+s.endpoint(), url.Values{"text": {"a < b"}})
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body) // it leads back to the page
		if err == nil && !strings.Contains(string(text), "<li>a &lt; b</li>") {
			err = fmt.Errorf("%s: %s", resp.Status, text)
		}
		return err
	})
	s.must(t, "run", "tidy")
	s.must(t, "service", "mark", "db", "down")
	poll.Until(t, "alert has run", func() error {
		if logs := s.run(t, "logs", "alert").stdout; !strings.Contains(logs, "web on 198.18.88.") || !strings.Contains(logs, "has marked it") {
			return fmt.Errorf("its logs are:\n%s", logs)
		}
		return nil
	})
}

// serve puts a Compose file into the spec. The folder web contains the image's sources.
func (s *stack) serve(t *testing.T, file string) {
	t.Helper()
	s.write(t, "stacks/web/Dockerfile", "FROM scratch\nCOPY app /app\nENTRYPOINT [\"/app\"]\n")
	compile(t, filepath.Join(s.dir, "stacks", "web", "app"), "./testdata/app")
	s.write(t, "stacks/team.yaml", file)
	s.editSpec(t, "config:\n", "config:\n  devctl:services: [team.yaml]\n")
}

// compile builds a program that runs in any container.
func compile(t *testing.T, output, folder string) {
	t.Helper()
	program.Build(t, output, folder)
}

// load sends requests until stop is called, half of them over connections that stay open. It fails the test for each
// request that fails.
func load(t *testing.T, url string) (stop func()) {
	var all []*http.Client
	for i := range 4 {
		all = append(all, &http.Client{Transport: &http.Transport{DisableKeepAlives: i%2 == 0}, Timeout: poll.Limit})
	}
	return loadWith(t, url, all...)
}

// loadWith is load with these clients. Each second one keeps its connections.
func loadWith(t *testing.T, url string, all ...*http.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for i, client := range all {
		clients.Go(func() {
			count := 0
			for ; ctx.Err() == nil; count++ {
				if _, err := fetch(client, url); err != nil {
					t.Errorf("request %d failed at %s: %v", count, time.Now().Format(time.StampMilli), err)
				}
				time.Sleep(pace()) // a client, not a benchmark
			}
			note(t, "%d requests, connections stay open: %v", count, i%2 == 1)
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

// fetch returns the body of an answer.
func fetch(client *http.Client, url string) (string, error) {
	resp, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = errors.Join(err, fmt.Errorf("%s: %s", resp.Status, text))
	}
	return string(text), err
}

// event matches what the service prints when it runs once.
var event = regexp.MustCompile(`event (\d+): (.*)`)

// told returns an error unless a service has run for each of the given texts, and only once for each event.
func told(t *testing.T, s *stack, service string, want ...string) error {
	logs := s.run(t, "logs", service).stdout
	runs, texts := map[string]int{}, map[string]bool{}
	for _, found := range event.FindAllStringSubmatch(logs, -1) {
		runs[found[1]]++
		texts[found[2]] = true
	}
	for number, times := range runs {
		if times > 1 {
			t.Errorf("%s has run %d times for event %s:\n%s", service, times, number, logs)
		}
	}
	for _, text := range want {
		if !texts[text] {
			return fmt.Errorf("%s has not run for %q:\n%s", service, text, logs)
		}
	}
	return nil
}
