package sentinel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/redis"
)

// switchoverPause is the time between two attempts of a switchover.
const switchoverPause = 100 * time.Millisecond

// pauseWrites lasts until the proxies have closed an old primary's connections.
var pauseWrites = redis.Command{"CLIENT", "PAUSE", "5000", "WRITE"}

// errNoReplica means that there is nothing to wait for.
var errNoReplica = errors.New("no member that stays responds")

// Primary returns the address (host:port) that most Sentinels name as the primary of a server, or "".
func Primary(ctx context.Context, sentinels []string, password, name string) string {
	return agreed(askAbout(ctx, sentinels, password, name), len(sentinels))
}

// askAbout returns what each Sentinel knows about a server now. One that does not respond names no primary.
func askAbout(ctx context.Context, sentinels []string, password, name string) []view {
	known, _ := askAll(ctx, sentinels, password, redis.Command{"SENTINEL", "MASTER", name})
	return viewsOf(known, name)
}

// Switchover is a planned change of a server's primary.
type Switchover struct {
	Sentinels []string // host:port; an empty one does not run
	Password  string
	Group     string // the server's name for the Sentinels
	From      string // host:port of the primary
	To        string // host:port of the replica that takes over; "" for any
}

// Run returns the new primary when most Sentinels name it. Writes wait meanwhile, and none is lost. While a replica
// responds, Run tries until ctx ends: that replica may have just started.
func (s Switchover) Run(ctx context.Context) (primary string, err error) {
	if s.To != "" {
		if _, err := redis.Once(ctx, s.To, Manager(s.Password), isPreferred); err != nil {
			return "", fmt.Errorf("prefer the replica at %s: %w", s.To, err)
		}
		defer func() { // if this fails, the replica only stays the first choice
			_, _ = redis.Once(context.WithoutCancel(ctx), s.To, Manager(s.Password), mayTakeOver)
		}()
	}

	for {
		views := askAbout(ctx, s.Sentinels, s.Password, s.Group)
		if primary := agreed(views, len(s.Sentinels)); primary != "" && primary != s.From {
			return primary, nil
		}
		err := s.step(ctx, views)
		if errors.Is(err, errNoReplica) || backoff.Sleep(ctx, switchoverPause) != nil {
			return "", cmp.Or(err, errors.New("most Sentinels still name the old primary"))
		}
	}
}

// leastFollowTime is how long an old primary without clients stays paused. A proxy without connections may still lead there.
const leastFollowTime = time.Second

// Demote makes the old primary a replica of the new one, once its clients have left. The Sentinels could only do that
// after the pause, and it would then need a full copy.
func (s Switchover) Demote(ctx context.Context, primary string) error {
	host, port, err := net.SplitHostPort(primary)
	if err != nil {
		return fmt.Errorf("address of the new primary: %w", err)
	}
	old := redis.NewClient(s.From, Manager(s.Password))
	defer old.Close()

	for begun := time.Now(); time.Since(begun) < followTime; {
		clients, err := old.Do(ctx, redis.Command{"CLIENT", "LIST", "TYPE", "normal"})
		if err == nil && !strings.Contains(clients[0], " user=default ") && time.Since(begun) > leastFollowTime {
			break
		}
		if err := backoff.Sleep(ctx, switchoverPause); err != nil {
			return err
		}
	}

	if replaced, _ := Replaced(ctx, s.Sentinels, s.Password, s.Group, primary); replaced {
		return nil // the Sentinels have moved on, and give it its place
	}
	_, err = old.Do(ctx,
		redis.Command{"CLIENT", "KILL", "USER", "default"},
		redis.Command{"REPLICAOF", host, port},
		redis.Command{"CLIENT", "UNPAUSE"},
	)
	if err != nil {
		return fmt.Errorf("make %s a replica: %w", s.From, err)
	}
	return nil
}

// step asks for the failover, or keeps the primary paused while one runs.
func (s Switchover) step(ctx context.Context, views []view) error {
	if slices.ContainsFunc(views, func(v view) bool { return v.replaces(s.From) }) {
		_, err := redis.Once(ctx, s.From, Manager(s.Password), pauseWrites)
		return err
	}
	if agreed(views, len(s.Sentinels)) == "" {
		return errors.New("most Sentinels do not name a primary")
	}

	var responding []string
	for i, v := range views {
		if v.primary != "" {
			responding = append(responding, s.Sentinels[i])
		}
	}
	if s.To == "" {
		replicas, _ := replicasOf(ctx, responding, s.Password, s.Group) // one Sentinel's list is enough
		return HandOver(ctx, s.Sentinels, s.Password, s.Group, s.From, replicas, nil)
	}

	informed := lists.Filter(responding, func(sentinel string) bool { return s.prefersTarget(ctx, sentinel) })
	if len(informed) < len(responding) {
		return fmt.Errorf("a Sentinel does not know yet that %s can take over", s.To)
	}
	return HandOver(ctx, s.Sentinels, s.Password, s.Group, s.From, []string{s.To}, nil)
}

// isPreferred makes a replica the Sentinels' first choice.
var isPreferred = redis.Command{"CONFIG", "SET", "replica-priority", "1"}

// prefersTarget reports whether a Sentinel would choose the wanted replica, and no other.
func (s Switchover) prefersTarget(ctx context.Context, sentinel string) bool {
	replies, err := redis.Once(ctx, sentinel, Manager(s.Password), redis.Command{"SENTINEL", "REPLICAS", s.Group})
	if err != nil {
		return false
	}
	replicas := parseMasters(replies[0])
	target, known := replicas[s.To]
	isFirst := func(v view) bool { return v.priority == 1 && !v.unlinked && !v.failed }
	return known && (len(replicas) == 1 || isFirst(target) && lists.Count(slices.Collect(maps.Values(replicas)), isFirst) == 1)
}

// Yield lets a replica take over before this member stops, and returns its address. It returns "" if the member is not
// a running primary, or if the Sentinels no longer watch its server.
func (c ServerCopy) Yield(ctx context.Context, sentinels []string) (primary string, err error) {
	info, err := redis.Info(ctx, c.Address, Manager(c.Password))
	if errors.Is(err, syscall.ECONNREFUSED) || err == nil && info["role"] != "master" {
		return "", nil
	}
	if Primary(ctx, sentinels, c.Password, c.Server) != c.Address {
		return "", nil
	}

	// The first Sentinel leads the failover. The one on this node may be about to stop too.
	host, _, _ := strings.Cut(c.Address, ":")
	isLocal := func(address string) bool { return strings.HasPrefix(address, host+":") }
	sentinels = append(slices.DeleteFunc(slices.Clone(sentinels), isLocal), lists.Filter(sentinels, isLocal)...)

	primary, err = Switchover{Sentinels: sentinels, Password: c.Password, Group: c.Server, From: c.Address}.Run(ctx)
	if err != nil {
		return "", fmt.Errorf("hand over before %s stops: %w", c.Address, err)
	}
	return primary, nil
}

// HandOver lets another copy of a server take over from its primary, and none of those that leave. Clients can write again when it
// has done so, and no write is lost. It may take more than one call, because the Sentinels have to notice who leaves.
func HandOver(ctx context.Context, sentinels []string, password, name, primary string, staying, leaving []string) error {
	creds := Manager(password)
	// The Sentinels would also choose an old primary that has just returned, although it lacks the latest writes.
	staying, err := caughtUp(ctx, creds, primary, staying)
	if err != nil {
		return fmt.Errorf("let another member of %s take over: %w", name, err)
	}
	if err := checkSeenAsReplicas(ctx, sentinels, password, name, staying); err != nil {
		return fmt.Errorf("let another member of %s take over: %w", name, err)
	}
	for _, address := range leaving {
		if _, err := redis.Once(ctx, address, creds, redis.Command{"CONFIG", "SET", "replica-priority", "0"}); err != nil {
			return fmt.Errorf("keep %s from taking over: %w", address, err)
		}
	}
	return pauseAndFailOver(ctx, sentinels, password, name, primary, staying)
}

// checkSeenAsReplicas fails while a Sentinel still takes one of these members for a second primary, as after a recent
// failover. It would make that member a replica again, right after its promotion.
func checkSeenAsReplicas(ctx context.Context, sentinels []string, password, name string, members []string) error {
	known, _ := askAll(ctx, sentinels, password, redis.Command{"SENTINEL", "REPLICAS", name}) // a silent one changes nothing
	for i, replicas := range known {
		for _, address := range members {
			if v, found := replicas[address]; found && !v.demoted {
				return fmt.Errorf("the Sentinel at %s does not know yet that %s is a replica", sentinels[i], address)
			}
		}
	}
	return nil
}

// pauseAndFailOver pauses the writes of a primary, and asks for a failover when the copies that stay have them all. If that fails,
// clients may only write again while the Sentinels keep this primary.
func pauseAndFailOver(ctx context.Context, sentinels []string, password, name, primary string, staying []string) error {
	creds := Manager(password)
	if _, err := redis.Once(ctx, primary, creds, pauseWrites); err != nil {
		return fmt.Errorf("pause the writes of %s: %w", name, err)
	}
	_, err := caughtUp(ctx, creds, primary, staying)
	if err == nil {
		if err = failover(ctx, sentinels, creds, name); err == nil {
			return nil
		}
	}

	// The failover of an earlier call may have begun meanwhile. The old primary would confirm writes that the new one never gets.
	replaced, unpause := Replaced(ctx, sentinels, password, name, primary)
	if !replaced && unpause == nil {
		_, unpause = redis.Once(ctx, primary, creds, redis.Command{"CLIENT", "UNPAUSE"})
	}
	return errors.Join(fmt.Errorf("let another member of %s take over: %w", name, err), unpause)
}

// catchUp is how long a replica has to get the latest writes of its primary.
const catchUp = time.Second

// caughtUp waits until the copies that respond have all writes that the primary has now, and returns them. It fails if one of them
// does not follow the primary, or if none responds.
func caughtUp(ctx context.Context, creds redis.Credentials, primary string, copies []string) (ready []string, err error) {
	replication := func(address string) (redis.Fields, error) {
		replies, err := redis.Once(ctx, address, creds, redis.Command{"INFO", "replication"})
		if err != nil {
			return nil, err
		}
		return redis.ParseInfo(replies[0]), nil
	}

	want, err := replication(primary)
	if err != nil {
		return nil, err
	}

	for _, address := range copies {
		begun := time.Now()
		for {
			has, err := replication(address)
			if err != nil {
				break
			}
			follows := has["master_link_status"] == "up" && has["master_replid"] == want["master_replid"]
			if !follows || time.Since(begun) > catchUp {
				return nil, fmt.Errorf("%s is not in sync yet", address)
			}
			if has.Number("master_repl_offset") >= want.Number("master_repl_offset") {
				ready = append(ready, address)
				break
			}
			_ = backoff.Sleep(ctx, catchUp/50) // if ctx has ended, the next request fails
		}
	}

	if len(ready) == 0 {
		return nil, errNoReplica
	}
	return ready, nil
}

// failover asks one Sentinel after the other to replace the primary, until one does or already has begun.
// Some may know no replica.
func failover(ctx context.Context, sentinels []string, creds redis.Credentials, name string) error {
	err := errors.New("no Sentinel runs")
	for _, address := range sentinels {
		if address == "" {
			continue
		}
		_, err = redis.Once(ctx, address, creds, redis.Command{"SENTINEL", "FAILOVER", name})
		refusal, _ := errors.AsType[redis.ReplyError](err)
		if err == nil || strings.HasPrefix(string(refusal), "INPROG") {
			return nil
		}
	}
	return err
}
