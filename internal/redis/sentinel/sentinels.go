// Package sentinel manages Redis servers. Server renders the service of one. If it has replicas, Sentinels watch them
// (Watch), and each member joins the others when it starts (Join).
package sentinel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// Group is a Redis server with replicas, as its Sentinels must know it.
type Group struct {
	Name     string
	Primary  string // host:port; where the last known primary is, or "" if it has no address yet
	Replicas int
	New      bool // the Sentinels have never named its primary
}

// view is what one Sentinel knows about a server.
type view struct {
	primary   string // host:port
	epoch     int    // grows with each failover
	down      bool   // it does not trust the primary
	failed    bool   // the primary has been silent for longer than its timeout
	unlinked  bool   // it has no connection to the primary
	demoted   bool   // the primary calls itself a replica
	replacing bool   // it lets another copy take over
	quorum    int
	replicas  int
	sentinels int // others
	priority  int // of a replica

	timeout    time.Duration // after which a silent primary has failed
	unanswered time.Duration // age of the oldest ping without a reply, or 0
	lastReply  time.Duration // age of the last reply
}

// replaces reports whether the Sentinel names another primary than this one, or is about to.
func (v view) replaces(primary string) bool {
	return v.replacing || v.primary != "" && v.primary != primary
}

// silence returns for how long the Sentinel has missed the primary.
func (v view) silence() time.Duration {
	if v.unanswered == 0 && v.unlinked {
		return v.lastReply
	}
	return v.unanswered
}

const (
	// downAfter is how long a primary may be gone. In this time systemd starts one again whose process has ended, and
	// it loses nothing. With less than the second between two pings, Sentinels take each new primary for a silent one.
	downAfter = 1500 * time.Millisecond
	// failoverTimeout is how many milliseconds pass until a failed failover is tried again. Half of it is the limit for a new primary.
	failoverTimeout = "10000"
	// tiltPeriod is how many milliseconds a Sentinel only watches after it was held up. Later, it only accepts replicas that were
	// connected at most ten times downAfter before. So with the default of 30 s, it might never replace a primary that was lost meanwhile.
	tiltPeriod = "5000"
)

// hurry makes a Sentinel look more often for silent primaries and new replicas, until it is started again. With the defaults, a new
// server could not fail over for ten seconds. With many servers, the same periods would keep a processor busy, so they grow.
func hurry(servers int) redis.Command {
	period := func(least, each, most int) string { return strconv.Itoa(min(max(least, each*servers), most)) } // in milliseconds
	return redis.Command{"SENTINEL", "DEBUG", "TILT-PERIOD", tiltPeriod, "PING-PERIOD", milliseconds(pingPeriod(servers)), "INFO-PERIOD", period(1000, 50, 10000),
		"PUBLISH-PERIOD", period(1000, 40, 4000)} // an old primary stays one for four of these periods
}

// pingPeriod returns how often a Sentinel with this many servers pings each of them.
func pingPeriod(servers int) time.Duration {
	return min(max(500*time.Millisecond, time.Duration(servers)*10*time.Millisecond), time.Second)
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// Watch makes the Sentinels (host:port) watch these servers and no others. It returns the primary of each server on which most
// Sentinels agree. Without an answer from most of them, the server is missing. An empty address stands for a Sentinel that does not
// run. Before it changes anything, it calls confirm, which fails unless groups is still up to date.
func Watch(
	ctx context.Context, sentinels []string, password string, groups []Group, confirm func(context.Context) error,
) (map[string]string, error) {
	known, errs := askAll(ctx, sentinels, password, hurry(len(groups)), redis.Command{"SENTINEL", "MASTERS"})

	primaries := map[string]string{}
	orders := make([][][]redis.Command, len(sentinels)) // by Sentinel
	for _, group := range groups {
		primary := agreed(viewsOf(known, group.Name), len(sentinels))
		if needsStart(group, primary, known) {
			if err := confirm(ctx); err != nil {
				return nil, err
			}
			if _, err := redis.Once(ctx, primary, Manager(password), redis.Command{"REPLICAOF", "NO", "ONE"}); err != nil {
				errs = append(errs, fmt.Errorf("start the first primary of %s: %w", group.Name, err))
				primary = "" // so it stays new
			}
		}
		if primary != "" {
			primaries[group.Name] = primary
		}

		if err := addOrders(orders, group, known, password); err != nil {
			return nil, err
		}
	}

	for i, masters := range known {
		for name := range masters {
			if !slices.ContainsFunc(groups, func(group Group) bool { return group.Name == name }) {
				orders[i] = append(orders[i], []redis.Command{{"SENTINEL", "REMOVE", name}})
			}
		}
		if len(orders[i]) == 0 {
			continue
		}

		if err := confirm(ctx); err != nil {
			return nil, err
		}
		if len(masters) == 0 { // only once, because it then connects to the other Sentinels again
			orders[i][0] = slices.Concat(login(password), orders[i][0])
		}
		if err := instruct(ctx, sentinels[i], password, orders[i]); err != nil {
			errs = append(errs, fmt.Errorf("tell the Sentinel at %s what to watch: %w", sentinels[i], err))
		}
	}
	return primaries, errors.Join(errs...)
}

// addOrders adds what each Sentinel must be told about one server. orders and known have an element for each Sentinel.
func addOrders(orders [][][]redis.Command, group Group, known []map[string]view, password string) error {
	views := viewsOf(known, group.Name)
	peers := len(orders) - 1
	wantedQuorum := quorum(len(orders))

	latest := view{primary: group.Primary}
	allReady := true // every Sentinel could replace the primary now
	for _, v := range views {
		if v.primary != "" && v.epoch >= latest.epoch {
			latest = v
		}
		allReady = allReady && v.replicas >= group.Replicas && v.sentinels >= peers && !v.down
	}

	for i, v := range views {
		switch {
		case known[i] == nil, latest.primary == "":
		case v.primary == "":
			order, err := watch(group.Name, latest.primary, password, wantedQuorum)
			if err != nil {
				return err
			}
			orders[i] = append(orders[i], order)
		case v.quorum != wantedQuorum:
			orders[i] = append(orders[i], []redis.Command{{"SENTINEL", "SET", group.Name, "quorum", strconv.Itoa(wantedQuorum)}})
		case allReady && (v.replicas > group.Replicas || v.sentinels > peers):
			// Only this makes it forget those that are gone. It needs a moment to find the others again.
			orders[i] = append(orders[i], []redis.Command{{"SENTINEL", "RESET", group.Name}})
			allReady = false
		}
	}
	return nil
}

// needsStart reports whether the first primary of a server waits for a lost Sentinel. An empty copy must assume that this
// Sentinel knows a replica with data. Only the controllers know that the server has never had one.
func needsStart(g Group, primary string, known []map[string]view) bool {
	lost := func(masters map[string]view) bool { return masters == nil }
	return g.New && primary != "" && slices.ContainsFunc(known, lost) && !slices.ContainsFunc(viewsOf(known, g.Name), view.isUsed)
}

// isUsed reports whether the server has ever had a replica or a failover.
func (v view) isUsed() bool { return v.replicas > 0 || v.epoch > 0 }

// Replaced reports whether a Sentinel names another primary of a server than this one (host:port), or is about to. The error
// names those that do not answer.
func Replaced(ctx context.Context, sentinels []string, password, name, primary string) (bool, error) {
	known, errs := askAll(ctx, sentinels, password, redis.Command{"SENTINEL", "MASTERS"})
	other := func(v view) bool { return v.replaces(primary) }
	return slices.ContainsFunc(viewsOf(known, name), other), errors.Join(errs...)
}

// instruct sends orders to a Sentinel one by one, for at most a second. It writes its file after each command. If this kept it busy
// for two seconds, it would replace no primary during the tiltPeriod.
func instruct(ctx context.Context, address, password string, orders [][]redis.Command) error {
	c := redis.NewClient(address, Manager(password))
	defer c.Close()
	for begun := time.Now(); len(orders) > 0 && time.Since(begun) < time.Second; orders = orders[1:] {
		if _, err := c.Do(ctx, orders[0]...); err != nil {
			return err
		}
	}
	return nil
}

// login returns the commands that let a Sentinel talk to the others.
func login(password string) []redis.Command {
	return []redis.Command{{"SENTINEL", "CONFIG", "SET", "sentinel-user", managerUser}, {"SENTINEL", "CONFIG", "SET", "sentinel-pass", password}}
}

// watch returns the commands that make a Sentinel watch a server.
func watch(name, primary, password string, quorum int) ([]redis.Command, error) {
	host, port, err := net.SplitHostPort(primary)
	if err != nil {
		return nil, fmt.Errorf("address of the primary of %s: %w", name, err)
	}
	return []redis.Command{
		{"SENTINEL", "MONITOR", name, host, port, strconv.Itoa(quorum)},
		{"SENTINEL", "SET", name, "auth-user", managerUser, "auth-pass", password, timeoutSetting, milliseconds(downAfter), "failover-timeout", failoverTimeout},
	}, nil
}

// quorum returns how many of n Sentinels are most of them.
func quorum(n int) int { return n/2 + 1 }

// agreed returns the primary on which most of n Sentinels agree, or "" if there is none.
func agreed(views []view, n int) string {
	votes := map[string]int{}
	for _, v := range views {
		if votes[v.primary]++; v.primary != "" && votes[v.primary] >= quorum(n) {
			return v.primary
		}
	}
	return ""
}

// askAll sends commands to all Sentinels at once. The last command lists servers. Its answer is nil for a Sentinel that does not
// respond.
func askAll(ctx context.Context, sentinels []string, password string, commands ...redis.Command) ([]map[string]view, []error) {
	known := make([]map[string]view, len(sentinels))
	errs := make([]error, len(sentinels))
	var all sync.WaitGroup
	for i, address := range sentinels {
		if address == "" {
			continue
		}
		all.Go(func() {
			replies, err := redis.Once(ctx, address, Manager(password), commands...)
			if err != nil {
				errs[i] = fmt.Errorf("ask the Sentinel at %s: %w", address, err)
				return
			}
			known[i] = parseMasters(replies[len(replies)-1])
		})
	}
	all.Wait()
	return known, slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// viewsOf returns what each Sentinel knows about one server.
func viewsOf(known []map[string]view, name string) []view {
	return lists.Map(known, func(masters map[string]view) view { return masters[name] })
}

// parseMasters reads the answer to SENTINEL MASTERS: a name and a value for each field, and "name" is the first field of a server.
func parseMasters(text string) map[string]view {
	out := map[string]view{}
	var name, host string
	for field := range slices.Chunk(strings.Split(text, "\n"), 2) {
		if len(field) < 2 {
			break
		}
		value := field[1]
		number, _ := strconv.Atoi(value)

		v := out[name]
		switch field[0] {
		case "name":
			name = value
			v = view{}
		case "ip":
			host = value
		case "port":
			v.primary = net.JoinHostPort(host, value)
		case "flags":
			v.down = value != "master"
			v.failed = strings.Contains(value, "_down")
			v.unlinked = strings.Contains(value, "disconnected")
			v.replacing = strings.Contains(value, "failover_in_progress")
		case "role-reported":
			v.demoted = value != "master"
		case timeoutSetting:
			v.timeout = time.Duration(number) * time.Millisecond
		case "last-ping-sent":
			v.unanswered = time.Duration(number) * time.Millisecond
		case "last-ok-ping-reply":
			v.lastReply = time.Duration(number) * time.Millisecond
		case "slave-priority":
			v.priority = number
		case "config-epoch":
			v.epoch = number
		case "quorum":
			v.quorum = number
		case "num-slaves":
			v.replicas = number
		case "num-other-sentinels":
			v.sentinels = number
		}
		out[name] = v
	}
	return out
}

// replicasOf returns the addresses of a server's replicas that any Sentinel knows.
func replicasOf(ctx context.Context, sentinels []string, password, name string) ([]string, error) {
	var out []string
	var failed error
	for _, address := range sentinels {
		replies, err := redis.Once(ctx, address, Manager(password), redis.Command{"SENTINEL", "REPLICAS", name})
		if err != nil {
			failed = err
			continue
		}
		for _, v := range parseMasters(replies[0]) {
			if v.primary != "" && !slices.Contains(out, v.primary) {
				out = append(out, v.primary)
			}
		}
	}
	return out, failed
}
