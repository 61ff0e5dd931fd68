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
)

const (
	serverTurns  = 5
	takeoverRuns = 20 // some takeovers take a second longer, and a few runs can miss them

	maxOne      = 3.0
	maxTakeover = 3 * time.Second

	oldPort  = 5656 // of mr-redis' interface, which needs no certificate
	barePort = 21000
)

// servers measures one Redis server on request.
func (b *bench) servers() (section, error) {
	s := section{
		title: "Redis servers on request",
		text: fmt.Sprintf("The time from the request until the server has acknowledged a `SET`. The competitor is `podman run` with\n"+
			"the same image, a volume and an append-only file, on a worker of the same stack. %d turns.", serverTurns),
		head: []string{"what", "devctl", "podman run", "ratio", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}

	all, err := turns(serverTurns,
		b.measured("devctl", func() error { return b.request(0) }, b.dismiss),
		b.measured("podman", b.podmanRedis, b.podmanStop))
	if err != nil {
		return s, err
	}

	s.rows = [][]string{append([]string{"one server"}, compared(all[0], all[1], maxOne)...)}
	return s, nil
}

// serversFailover measures how fast a replica takes over.
func (b *bench) serversFailover() (section, error) {
	s := section{
		title: "Redis servers on request: failover",
		text: fmt.Sprintf("*Taken over* is the time from `kill -9` of a primary, whose data is gone, until the same address confirms a `SET`.\n"+
			"The table shows the median and the worst of %d runs. The bound is for the worst.", takeoverRuns),
		head: []string{"what", "median", "worst", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}

	took, err := b.takeovers()
	if err != nil {
		return s, err
	}

	worst := slices.Max(took)
	row := []string{"taken over", seconds(median(took)), seconds(worst)}
	s.rows = [][]string{append(row, bounded("at most "+maxTakeover.String(), worst <= maxTakeover)...)}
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

// request creates the only server, and waits until it works.
func (b *bench) request(replicas int) error {
	name := fmt.Sprint("bench", b.requested)
	b.requested++
	if _, err := b.old(http.MethodPost, fmt.Sprintf("CREATE/%s/16/1/%d", name, replicas)); err != nil {
		return err
	}

	one, err := b.onlyServer() // it has its address from the start
	if err != nil {
		return err
	}
	return b.works(one.address(), replicas)
}

// onlyServer returns the server of the last request. The list has another name for it than mr-redis.
func (b *bench) onlyServer() (listed, error) {
	servers, err := b.listServers()
	if err != nil {
		return listed{}, fmt.Errorf("list the Redis servers: %w", err)
	}
	if len(servers) != 1 {
		return listed{}, fmt.Errorf("find the new server in the list %v", servers)
	}
	return servers[0], nil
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

// podmanRedis starts a container on the first worker, and waits until it works.
func (b *bench) podmanRedis() error {
	const script = `. /run/devctl/platform.env
podman run --detach --rm --name bench-redis --cgroups "$PODMAN_CGROUPS" --network host --ulimit host --log-driver none \
	--read-only --cap-drop all --volume /var/lib/redis --entrypoint redis-server %s \
	--dir /var/lib/redis --appendonly yes --save "" --port %d --protected-mode no >/dev/null`

	if _, err := b.onNode(workers[0], fmt.Sprintf(script, b.images.Deployed().Redis, barePort)); err != nil {
		return err
	}
	return b.works(fmt.Sprintf("%s.21:%d", prefix, barePort), 0)
}

func (b *bench) podmanStop() error {
	_, err := b.onNode(workers[0], "podman rm --force --volumes --time 0 bench-redis >/dev/null")
	return err
}

// takeovers kills primaries whose data is gone, and returns how long their addresses took no write.
func (b *bench) takeovers() ([]time.Duration, error) {
	const wipe = `for v in $(podman volume ls --quiet | grep ^%[1]s_redis); do rm -rf $(podman volume inspect --format {{.Mountpoint}} $v)/appendonlydir; done
podman inspect --format {{.State.Pid}} $(podman ps --quiet --filter name=app-%[1]s_redis)`

	var took []time.Duration
	for range takeoverRuns {
		if err := b.request(1); err != nil {
			return nil, err
		}
		one, err := b.onlyServer()
		for err == nil && one.Problem != "" { // as `redis create` does
			one, err = b.onlyServer()
		}
		if err != nil {
			return nil, err
		}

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
