package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/planner"
)

const (
	manyServices = 50
	fewServices  = 10
)

// services measures the deployment of services from a Compose file.
func (b *bench) services() (section, error) {
	s := section{
		title: "Services from Compose files",
		text: fmt.Sprintf("The time of `devctl deploy` until all services are healthy, against `podman run` of the same containers on the same workers, all at\n"+
			"once. An update starts a new container of each service, and then stops the old one. %d turns.", serverTurns),
		head: []string{"what", "devctl deploy", "podman run", "ratio", "bound", ""},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	deploy := func(count int, version string) error {
		var text strings.Builder
		text.WriteString("  base: {image: " + b.images.Deployed().Redis + "}\n") // a file needs a service
		for i := range count {
			fmt.Fprintf(&text, "  s%d:\n    image: %s\n    environment: {VERSION: %q}\n"+
				"    healthcheck: {test: [CMD, redis-cli, ping], interval: 1h}\n    deploy: {update_config: {order: start-first}}\n",
				i, b.images.Deployed().Redis, version)
		}
		return b.deployServices(text.String())
	}
	if err := deploy(0, ""); err != nil { // this brings the image to the nodes
		return s, err
	}
	for _, c := range []struct {
		what   string
		count  int
		update bool
		most   float64
	}{
		{"one service", 1, false, maxOne},
		{fmt.Sprintf("%d services", manyServices), manyServices, false, maxMany},
		{fmt.Sprintf("an update of %d services", fewServices), fewServices, true, maxMany},
	} {
		contender := func(name string, start func(version string) error, stop func() error) func() (time.Duration, error) {
			return func() (time.Duration, error) {
				if c.update {
					if err := start("1"); err != nil {
						return 0, err
					}
				}
				return b.measured(name+", "+c.what, func() error { return start("2") }, stop)()
			}
		}
		all, err := turns(serverTurns,
			contender("devctl", func(version string) error { return deploy(c.count, version) }, func() error { return deploy(0, "") }),
			contender("podman", func(version string) error { return b.podmanServices(c.count, version) }, b.podmanStop))
		if err != nil {
			return s, err
		}
		each := ratios(all[0], all[1])
		s.rows = append(s.rows, append([]string{c.what, seconds(median(all[0])), seconds(median(all[1])), spread(each)}, atMost(median(each), c.most)...))
	}
	return s, b.spec()
}

// deployServices deploys the services of a Compose file, and no others.
func (b *bench) deployServices(services string) error {
	const file = "bench-services.yaml"
	err := errors.Join(b.spec("  devctl:redis:", "  devctl:services: ["+file+"]\n  devctl:redis:"),
		os.WriteFile(filepath.Join(b.dir, "stacks", file), []byte("services:\n"+services), 0o644))
	if err == nil {
		_, err = b.devctl("deploy")
	}
	return err
}

// answering is a configuration with which HAProxy is a small web server.
const answering = "defaults\n mode http\nfrontend web\n bind :8080\n http-request return status 200\n"

// servicesIdle measures what services cost that do nothing, and the time to plan many.
func (b *bench) servicesIdle() (section, error) {
	s := section{
		title: "Services from Compose files: cost",
		text:  fmt.Sprintf("The agents check the URLs of %d services every 5 seconds. The plan updates all instances.", manyServices),
		head:  []string{"what", "value", "bound", ""},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	var text strings.Builder
	for i := range manyServices {
		fmt.Fprintf(&text, "  s%d: {image: %s, entrypoint: [haproxy, -n, '10', -f, /web], configs: [web], expose: [8080], x-devctl: {check: {url: 'http://127.0.0.1:8080/', interval: 5s}}}\n",
			i, b.images.Deployed().HAProxy)
	}
	if err := b.deployServices(fmt.Sprintf("%sconfigs: {web: {content: %q}}\n", &text, answering)); err != nil {
		return s, err
	}
	_, load, err := b.idleLoad("devctld agent")
	if err != nil {
		return s, err
	}
	rollup, err := b.onNode(workers[0], agentMemory)
	if err != nil {
		return s, err
	}
	private, planned := megabytes(rollup, "Anonymous:"), planning()
	s.rows = [][]string{
		append([]string{"the workers' agents: the checks, and all their other work", fmt.Sprintf("%.1f %% of a core", load)}, atMost(load, 5)...),
		append([]string{"memory of a worker's agent, without the program's file", fmt.Sprintf("%.1f MB", private)}, atMost(private, 12)...),
		append([]string{"a plan for 50 nodes and 1,000 instances", seconds(planned)}, atMost(planned.Seconds(), 1)...),
	}
	return s, errors.Join(b.spec(), b.destroy())
}

// planning returns how long one processor needs to plan an update of 1,000 instances on 50 workers.
func planning() time.Duration {
	d := api.Deployment{Endpoint: api.EndpointSpec{Address: prefix + ".10", Prefix: 24}}
	for i := range 50 {
		d.Nodes = append(d.Nodes, api.Identity{Name: fmt.Sprint("worker-", i+1), Role: api.RoleWorker, Zone: fmt.Sprint(i % 3), Address: fmt.Sprint(prefix, ".", 21+i)})
		d.Services = append(d.Services, api.Service{Name: fmt.Sprint("s", i), Instances: 20, Image: "web:1", StartFirst: true, Ports: []api.ServicePort{{Target: 80}}})
	}
	var current []api.Assignment
	now := planner.Observed{Live: map[string]bool{}, Units: map[string]map[string]api.UnitStatus{}}
	for _, n := range d.Nodes {
		now.Live[n.Name], now.Units[n.Name] = true, map[string]api.UnitStatus{}
	}
	for _, op := range planner.Assignments(d, nil) {
		a := op.Assignment
		current, now.Units[a.Node][a.Unit] = append(current, a), api.UnitStatus{Active: "active", Sub: "running", Hash: a.Hash}
	}
	for i := range d.Services {
		d.Services[i].Image = "web:2"
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	begun := time.Now()
	planner.Next(planner.Assignments(d, current), current, now)
	return time.Since(begun)
}

// podmanServices starts containers at once. An update also stops those of the version before.
func (b *bench) podmanServices(count int, version string) error {
	const script = `. /run/devctl/platform.env
run() {
	podman run --detach --rm --name "bench-$1-%[2]s" --cgroups "$PODMAN_CGROUPS" --log-driver none --env VERSION=%[2]s %[1]s >/dev/null
	until podman exec "bench-$1-%[2]s" redis-cli ping >/dev/null 2>&1; do sleep 0.02; done
	[ %[2]s = 1 ] || podman stop --ignore "bench-$1-1" >/dev/null
}
for i in $(seq %[3]d %[4]d %[5]d); do run $i & done
wait`
	var all errgroup.Group
	for i, worker := range workers {
		all.Go(func() error {
			_, err := b.onNode(worker, fmt.Sprintf(script, b.images.Deployed().Redis, version, i, len(workers), count-1))
			return err
		})
	}
	return all.Wait()
}
