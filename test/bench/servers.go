package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"golang.org/x/sync/errgroup"
)

const (
	serverTurns = 5
	manyServers = 70
	manyCopies  = 51

	maxOne      = 3.0
	maxMany     = 1.5
	maxTakeover = 3 * time.Second

	oldPort  = 5656 // of mr-redis' interface, which needs no certificate
	barePort = 21000
)

// serverOrder is a number of Redis servers to create at once. most bounds the ratio to podman.
type serverOrder struct {
	what                       string
	count, replicas, sentinels int
	most                       float64
}

// servers measures one Redis server on request.
func (b *bench) servers() (section, error) {
	return b.createServers("Redis servers on request", serverOrder{"one server", 1, 0, 0, maxOne})
}

// manyServers measures many at once.
func (b *bench) manyServers() (section, error) {
	return b.createServers("Redis servers on request: many at once",
		serverOrder{fmt.Sprintf("%d servers at once", manyServers), manyServers, 0, 0, maxMany},
		serverOrder{fmt.Sprintf("one server with %d replicas", manyCopies-1), 1, manyCopies - 1, 3, maxMany})
}

func (b *bench) createServers(title string, orders ...serverOrder) (section, error) {
	s := section{
		title: title,
		text: fmt.Sprintf("The time from the request until each server has confirmed a `SET`, and has all replicas in sync. The competitor is `podman run` with\n"+
			"the same image, a volume and an append-only file, on the same workers. With replicas, both also start three Sentinels.\n"+
			"All containers start at once. %d turns.", serverTurns),
		head: []string{"what", "devctl", "podman run", "ratio", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}
	for _, c := range orders {
		all, err := turns(serverTurns, b.measured("devctl, "+c.what, func() error { return b.request(c.count, c.replicas) }, b.dismiss),
			b.measured("podman, "+c.what, func() error { return b.podmanRedis(c.count, c.replicas, c.sentinels) }, b.podmanStop))
		if err != nil {
			return s, err
		}
		s.rows = append(s.rows, append([]string{c.what}, compared(all[0], all[1], c.most)...))
	}
	return s, nil
}

// serversFailover measures how fast a replica takes over.
func (b *bench) serversFailover() (section, error) {
	s := section{
		title: "Redis servers on request: failover",
		text: fmt.Sprintf("*Taken over* is the time from `kill -9` of a primary, whose data is gone, until the same address confirms a `SET`.\n"+
			"The table shows the median of %d runs.", serverTurns),
		head: []string{"what", "value", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}
	took, err := b.takeovers()
	if err != nil {
		return s, err
	}
	s.rows = append(s.rows, append([]string{"taken over", seconds(median(took))}, bounded("at most "+maxTakeover.String(), median(took) <= maxTakeover)...))
	return s, nil
}

// serveOld turns on the interface of mr-redis, and the page.
func (b *bench) serveOld() error {
	if err := b.stand(); err != nil {
		return err
	}
	if err := b.spec("  devctl:redis:", "  devctl:page: {port: 8080}\n  devctl:mrRedis: {port: "+strconv.Itoa(oldPort)+"}\n  devctl:redis:"); err != nil {
		return err
	}
	_, err := b.devctl("deploy")
	return err
}

// measured returns a contender that does work, and tidies up when the time is taken.
func (b *bench) measured(what string, work, tidy func() error) func() (time.Duration, error) {
	return func() (time.Duration, error) {
		took, err := timed(work)()
		if err != nil {
			return 0, err
		}
		progress("%s: %s", what, seconds(took))
		return took, tidy()
	}
}

func (b *bench) old(method, path string) (string, error) {
	req, err := http.NewRequestWithContext(b.ctx, method, fmt.Sprintf("http://%s.10:%d/v1/%s", prefix, oldPort, path), nil)
	if err != nil {
		return "", err
	}
	req.Close = true // the endpoint may move while the competitor keeps the workers busy
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return string(text), err
}

// request creates servers at the same time, and waits until all of them work.
func (b *bench) request(count, replicas int) error {
	var all errgroup.Group
	for i := range count {
		all.Go(func() error {
			_, err := b.old(http.MethodPost, fmt.Sprintf("CREATE/bench%d/16/1/%d", len(b.requested)+i, replicas))
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	servers, err := b.listServers() // each has its address from the start
	servers = slices.DeleteFunc(servers, func(one listed) bool { return slices.Contains(b.requested, one.Name) })
	if err == nil && len(servers) != count {
		err = fmt.Errorf("%d new servers are listed instead of %d", len(servers), count)
	}
	if err != nil {
		return err
	}
	for _, one := range servers {
		if err := b.works(one.address(), replicas); err != nil {
			return err
		}
		b.requested = append(b.requested, one.Name)
	}
	return nil
}

// works waits until a server confirms a write and has all its replicas in sync.
func (b *bench) works(address string, replicas int) error {
	logging.Disable() // refused connections are expected
	c := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1, DialTimeout: time.Second, DialerRetries: 1, ReadTimeout: time.Second})
	defer c.Close()
	for begun := time.Now(); ; time.Sleep(askPause + time.Since(begun)/100) {
		var err error
		if replicas > 0 {
			var info string
			if info, err = c.Info(b.ctx, "replication").Result(); err == nil && strings.Count(info, "state=online") < replicas {
				err = fmt.Errorf("it says %s", info)
			}
		}
		if err == nil { // only now: all replicas would write each attempt to their disks
			err = c.Set(b.ctx, "key", "value", 0).Err()
		}
		switch {
		case err == nil:
			return nil
		case b.ctx.Err() != nil:
			return b.ctx.Err()
		case time.Since(begun) > healTime:
			return fmt.Errorf("%s with %d replicas does not work after %s: %w", address, replicas, healTime, err)
		}
	}
}

// dismiss deletes all servers, and waits until they are gone.
func (b *bench) dismiss() error {
	for {
		text, err := b.old(http.MethodGet, "STATUS")
		if err != nil {
			return err
		}
		var all []struct{ Name string }
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			return err
		}
		for _, one := range all {
			if _, err := b.old(http.MethodDelete, "DELETE/"+one.Name); err != nil {
				return err
			}
		}
		left, err := b.listServers()
		if err != nil {
			return err
		}
		if st, err := b.status(); err == nil && len(left) == 0 && st.Healthy && st.Settled {
			return nil
		}
		if b.ctx.Err() != nil {
			return b.ctx.Err()
		}
		time.Sleep(2 * time.Second) // the questions would slow it down
	}
}

var workers = []string{"worker-1", "worker-2"}

// bareSentinel starts a Sentinel with a port, an image, and the primary that it watches.
const bareSentinel = `. /run/devctl/platform.env
podman run --detach --rm --name bench-%[1]d --cgroups "$PODMAN_CGROUPS" --network host --ulimit host --log-driver none \
	--read-only --cap-drop all --entrypoint sh %[2]s \
	-c 'echo sentinel monitor bench %[3]s 2 >/tmp/conf && exec redis-server /tmp/conf --sentinel --port %[1]d' >/dev/null`

// podmanRedis starts containers at the same time, and waits until all of them work. With replicas, they copy the first one.
func (b *bench) podmanRedis(count, replicas, sentinels int) error {
	const script = `. /run/devctl/platform.env
run() {
	podman run --detach --rm --name "bench-$1" --cgroups "$PODMAN_CGROUPS" --network host --ulimit host --log-driver none \
		--read-only --cap-drop all --volume /var/lib/redis --entrypoint redis-server %s \
		--dir /var/lib/redis --appendonly yes --save "" --port "$1" --protected-mode no --repl-diskless-sync-delay 0 $2 >/dev/null
}
for port in %s; do run $port "%s" & done
wait`
	first := fmt.Sprintf("%s.21 %d", prefix, barePort)
	ports := make([][]string, len(workers))
	for i := range count + replicas {
		if replicas == 0 || i > 0 {
			ports[i%len(workers)] = append(ports[i%len(workers)], strconv.Itoa(barePort+i))
		}
	}
	all, image := errgroup.Group{}, b.images.Deployed().Redis
	of := ""
	if replicas > 0 {
		of = "--replicaof " + first
		all.Go(func() error {
			_, err := b.onNode(workers[0], fmt.Sprintf(script, image, strconv.Itoa(barePort), ""))
			return err
		})
		for i := range sentinels {
			all.Go(func() error {
				_, err := b.onNode(workers[i%len(workers)], fmt.Sprintf(bareSentinel, barePort-1-i, image, first))
				return err
			})
		}
	}
	for i, worker := range workers {
		all.Go(func() error {
			_, err := b.onNode(worker, fmt.Sprintf(script, image, strings.Join(ports[i], " "), of))
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	for i := range count {
		all.Go(func() error {
			return b.works(fmt.Sprintf("%s.%d:%d", prefix, 21+i%len(workers), barePort+i), replicas)
		})
	}
	return all.Wait()
}

func (b *bench) podmanStop() error {
	for _, worker := range workers {
		if _, err := b.onNode(worker, "podman ps --quiet --filter name=^bench- | xargs --no-run-if-empty podman rm --force --volumes --time 0 >/dev/null"); err != nil {
			return err
		}
	}
	return nil
}

// takeovers kills primaries whose data is gone, and returns how long their addresses took no write.
func (b *bench) takeovers() ([]time.Duration, error) {
	const wipe = `for v in $(podman volume ls --quiet | grep ^%[1]s_redis); do rm -rf $(podman volume inspect --format {{.Mountpoint}} $v)/appendonlydir; done
podman inspect --format {{.State.Pid}} $(podman ps --quiet --filter name=app-%[1]s_redis)`
	var took []time.Duration
	for range serverTurns {
		if err := b.request(1, 1); err != nil {
			return nil, err
		}
		list, err := b.listServers()
		for err == nil && len(list) == 1 && list[0].Problem != "" { // as `redis create` does
			list, err = b.listServers()
		}
		if err != nil || len(list) != 1 {
			return nil, fmt.Errorf("find the server in %v: %w", list, err)
		}
		one := list[0]
		pid, err := b.onNode(one.Node, fmt.Sprintf(wipe, one.Name))
		if err != nil {
			return nil, err
		}
		begun := time.Now()
		if _, err := b.onNode(one.Node, "kill -KILL "+pid); err != nil {
			return nil, err
		}
		if err := b.works(one.address(), 0); err != nil {
			return nil, err
		}
		took = append(took, time.Since(begun))
		progress("taken over after %s", seconds(took[len(took)-1]))
		if err := b.dismiss(); err != nil {
			return nil, err
		}
	}
	return took, nil
}

// listed is a server in `devctl redis list`.
type listed struct {
	Name, Node, Address, Problem string
	Port                         int
}

func (l listed) address() string { return net.JoinHostPort(l.Address, strconv.Itoa(l.Port)) }

func (b *bench) listServers() (all []listed, err error) {
	out, err := b.devctl("redis", "list", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &all)
	}
	return all, err
}
