package sentinel

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
)

// ServerCopy is one of the copies of a Redis server, as its node knows it.
type ServerCopy struct {
	Server   string `json:"server"`
	Address  string `json:"address"` // host:port, for the others
	Password string `json:"password"`

	loopback string // replaces the constant in tests, whose members share a machine
}

const (
	// A copy checks less often the longer it waits, because many may wait for the same Sentinels.
	joinLook    = 50 * time.Millisecond
	slowestLook = time.Second
	// copyLook is the shortest pause of a replica. Redis does the work, and no client waits for it.
	copyLook = 500 * time.Millisecond
	// joinTimeout is how long a copy may be silent before Join gives up. It answers also while it reads its data.
	joinTimeout = 10 * time.Second
	// doubtTime is how long a primary that is back waits while the Sentinels do not trust it. If a copy can take over, it does so in this
	// time. If none can, they would doubt the old primary for ever, because it calls itself a replica.
	doubtTime = 5 * time.Second
	// returnMargin is how long the Sentinels need to see that a primary is back.
	returnMargin = 250 * time.Millisecond
	// followTime is how long the proxies may still lead to an old primary. A client that waits there keeps its target.
	followTime = 3 * time.Second
)

const (
	joinFile = "join.json" // in the folder of a copy's unit
	// SentinelsPath is the same for all copies, which do not restart if the file changes.
	SentinelsPath = api.ServicesDir + "/services-proxy.service/sentinels.json"
)

// JoinFile returns the file from which a copy's unit learns how to join the others.
func JoinFile(unit, server, address string) api.File {
	text, _ := json.Marshal(ServerCopy{Server: server, Address: address, Password: "${secret:" + api.SecretServers + "}"}) // it is plain data
	return api.File{Path: path.Join(api.ServicesDir, unit, joinFile), Mode: 0o400, Content: string(text) + "\n"}
}

// SentinelsFile returns the file with the addresses of the Sentinels (host:port).
func SentinelsFile(sentinels []string) api.File {
	text, _ := json.Marshal(sentinels) // it is plain data
	return api.File{Path: SentinelsPath, Mode: 0o444, Content: string(text) + "\n"}
}

// CopyOf returns the copy that a unit runs, as described in its files.
func CopyOf(unit string) (c ServerCopy, err error) {
	err = readJSON(path.Join(api.ServicesDir, unit, joinFile), &c)
	return c, err
}

// NodeSentinels returns the addresses of the Sentinels, as this node knows them.
func NodeSentinels() (sentinels []string, err error) {
	err = readJSON(SentinelsPath, &sentinels)
	return sentinels, err
}

func readJSON(file string, into any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("decode %s: %w", file, err)
	}
	return nil
}

// connect returns a client of the member and what it says about itself. Until the member has joined, it may only listen on
// the loopback.
func (c ServerCopy) connect(ctx context.Context) (self *redis.Client, info redis.Fields, err error) {
	_, port, _ := strings.Cut(c.Address, ":")
	var replies []string
	for _, address := range []string{c.Address, net.JoinHostPort(cmp.Or(c.loopback, loopback), port)} {
		self = redis.NewClient(address, Manager(c.Password))
		if replies, err = self.Do(ctx, redis.Command{"INFO"}); !errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
	}
	if err != nil {
		self.Close()
		return nil, nil, fmt.Errorf("ask Redis at %s about itself: %w", c.Address, err)
	}
	return self, redis.ParseInfo(replies[0]), nil
}

// Join gives a copy that has just started its place among the others. It returns when the copy is the primary, or a replica that
// could take over.
//
// Each copy starts as a replica of nothing. So systemd can start a primary again at any time: if it has lost its data, its replicas
// do not copy the emptiness.
func (c ServerCopy) Join(ctx context.Context, sentinels func() ([]string, error), log *slog.Logger) error {
	j := joining{ServerCopy: c, sentinels: sentinels}
	begun := time.Now()
	lastResponse := begun
	lastReason := ""
	for {
		responded, err := j.attempt(ctx)
		if err == nil {
			return nil
		}
		if responded {
			lastResponse = time.Now()
		}
		if responded && err.Error() != lastReason {
			lastReason = err.Error()
			log.Info("not in its place yet", "server", c.Server, "reason", lastReason)
		}
		if time.Since(lastResponse) > joinTimeout {
			return fmt.Errorf("the Redis at %s does not respond: %w", c.Address, err)
		}

		pause := min(joinLook+time.Since(begun)/10, slowestLook)
		if errors.Is(err, errCopying) {
			pause = max(pause, copyLook)
		}
		if err := backoff.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// StepAside runs between a crash of a copy and its next start. folder has its data. If that is gone, StepAside waits until the
// Sentinels name another primary. Until then, the proxies lead to this address, and clients would hear that their keys do not exist.
// It asks for the failover at once if there is only one replica. Among several, the Sentinels' own election finds the best one.
func (c ServerCopy) StepAside(ctx context.Context, folder string, sentinels []string) error {
	if _, err := os.Stat(path.Join(folder, "appendonlydir")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for begun := time.Now(); ; {
		known, _ := askAll(ctx, sentinels, c.Password, redis.Command{"SENTINEL", "MASTER", c.Server}) // most of them are enough
		views := viewsOf(known, c.Server)
		late := time.Since(begun) > doubtTime // their own election has failed
		elects := func(v view) bool {
			return v.replacing || !late && (v.replicas > 1 || v.primary != "" && v.primary != c.Address)
		}
		var waits error
		switch primary := agreed(views, len(sentinels)); {
		case primary != "" && primary != c.Address:
			return backoff.Sleep(ctx, followTime)
		case primary != "" && !slices.ContainsFunc(views, elects):
			if waits = c.makeWay(ctx, sentinels, views); waits == nil {
				return nil
			}
		}
		if err := backoff.Sleep(ctx, copyLook); err != nil {
			return fmt.Errorf("the data of %s is gone, and no other copy has taken over: %w", c.Address, cmp.Or(waits, err))
		}
	}
}

// makeWay tells a Sentinel to replace this primary, whose data is gone. It returns nil only if no other copy has data.
func (c ServerCopy) makeWay(ctx context.Context, sentinels []string, views []view) error {
	holder, err := c.holder(ctx, sentinels)
	if err != nil || holder == "" {
		return err
	}

	var naming []string // the others would replace another primary
	for i, v := range views {
		if v.primary == c.Address {
			naming = append(naming, sentinels[i])
		}
	}
	err = failover(ctx, naming, Manager(c.Password), c.Server)
	return cmp.Or(err, fmt.Errorf("it has lost its data, and %s has a copy", holder))
}

// errCopying means that a replica waits for its data.
var errCopying = errors.New("it copies")

// joining is the progress of a Join.
type joining struct {
	ServerCopy
	sentinels func() ([]string, error)

	self     *redis.Client // during an attempt
	loaded   time.Time     // when it had read its data
	replaced time.Time     // when the Sentinels first named another primary
}

// attempt does what is possible now. It returns what the copy waits for, or nil if it has its place.
func (j *joining) attempt(ctx context.Context) (responded bool, err error) {
	self, info, err := j.connect(ctx)
	if err != nil {
		return false, err
	}
	defer self.Close()
	if info["loading"] != "0" {
		return true, errors.New("it reads its data")
	}
	j.self = self
	j.loaded = cmp.Or(j.loaded, time.Now())
	return true, j.takePlace(ctx, info)
}

func (j *joining) takePlace(ctx context.Context, info redis.Fields) error {
	sentinels, err := j.sentinels()
	if err != nil {
		return err
	}
	known, errs := askAll(ctx, sentinels, j.Password, redis.Command{"SENTINEL", "MASTER", j.Server})
	views := viewsOf(known, j.Server)
	switch primary := agreed(views, len(sentinels)); primary {
	case "":
		return cmp.Or(errors.Join(errs...), errors.New("most Sentinels do not name a primary"))
	case j.Address:
		return j.lead(ctx, info, sentinels, views)
	default:
		return j.follow(ctx, info, primary, views)
	}
}

// lead makes the copy the primary that the Sentinels name, unless another one is better.
func (j *joining) lead(ctx context.Context, info redis.Fields, sentinels []string, views []view) error {
	if info["role"] != "master" {
		if err := j.awaitTrust(ctx, info, sentinels, views); err != nil {
			return err
		}
		if _, err := j.self.Do(ctx, redis.Command{"REPLICAOF", "NO", "ONE"}); err != nil {
			return err
		}
	}
	if err := j.open(ctx); err != nil {
		return err
	}
	_, err := j.self.Do(ctx, mayTakeOver)
	return err
}

// awaitTrust returns why the named primary must not take writes yet.
func (j *joining) awaitTrust(ctx context.Context, info redis.Fields, sentinels []string, views []view) error {
	late := time.Since(j.loaded) > doubtTime // no other copy has taken over for a while
	mayReplace := func(v view) bool {
		doubts := v.failed || v.silence() > downAfter-returnMargin
		return v.replacing || doubts && !late && v.replicas > 0
	}
	if slices.ContainsFunc(views, mayReplace) {
		return errors.New("the Sentinels may replace it")
	}
	if info.HasKeys() {
		return nil
	}

	err := j.makeWay(ctx, sentinels, views)
	if err != nil && !slices.ContainsFunc(views, view.isUsed) { // the controllers may have to start it, see needsStart
		return errors.Join(err, j.open(ctx))
	}
	return err
}

// follow makes the copy a replica of the primary.
func (j *joining) follow(ctx context.Context, info redis.Fields, primary string, views []view) error {
	chosen := func(v view) bool { return v.replacing || v.primary == j.Address }
	if info["role"] == "master" && slices.ContainsFunc(views, chosen) {
		return errors.New("a Sentinel lets it take over")
	}
	host, port, err := net.SplitHostPort(primary)
	if err != nil {
		return err
	}
	copying := fmt.Errorf("%w %s", errCopying, primary)
	follows := info["master_host"] == host && info["master_port"] == port
	if !follows {
		if _, err := j.self.Do(ctx, redis.Command{"REPLICAOF", host, port}); err != nil {
			return err
		}
	}

	if follows && info["master_link_status"] != "up" && !slices.ContainsFunc(views, chosen) {
		if err := j.breakCycle(ctx, info, primary); err != nil {
			return err
		}
	}

	// It may have been the primary a moment ago.
	j.replaced = cmp.Or(j.replaced, time.Now())
	if slices.ContainsFunc(views, func(v view) bool { return v.epoch > 0 }) && time.Since(j.replaced) < followTime {
		return errors.New("clients may still come to it")
	}
	if err := j.open(ctx); err != nil {
		return err
	}

	if !follows || info["master_link_status"] != "up" || info["aof_rewrite_in_progress"] != "0" || info["aof_rewrite_scheduled"] != "0" {
		return copying
	}
	if _, err := j.self.Do(ctx, mayTakeOver); err != nil {
		return err
	}
	if slices.ContainsFunc(views, func(v view) bool { return v.primary == primary && v.replicas == 0 }) {
		return errors.New("a Sentinel knows no replica yet")
	}
	return nil
}

// breakCycle promotes the named primary if that follows this copy. Two failovers in a row can leave it so, and the
// Sentinels would wait for ever for a replica in sync.
func (j *joining) breakCycle(ctx context.Context, own redis.Fields, primary string) error {
	info, _ := redis.Info(ctx, primary, Manager(j.Password)) // one that does not respond follows no copy
	if net.JoinHostPort(info["master_host"], info["master_port"]) != j.Address || own.HasKeys() && !info.HasKeys() {
		return nil
	}
	if _, err := redis.Once(ctx, primary, Manager(j.Password), redis.Command{"REPLICAOF", "NO", "ONE"}); err != nil {
		return fmt.Errorf("promote %s, which follows this member: %w", primary, err)
	}
	return nil
}

// open lets clients and the other members reach the copy.
func (j *joining) open(ctx context.Context) error {
	if j.self.Address() == j.Address {
		return nil
	}
	host, _, _ := strings.Cut(j.Address, ":")
	if _, err := j.self.Do(ctx, redis.Command{"CONFIG", "SET", "bind", host}); err != nil {
		return fmt.Errorf("listen at %s: %w", j.Address, err)
	}
	return nil
}

// holder returns the address of another copy that has data, or "" if all others are empty. Copies that have just started may not take
// over, and an empty primary cannot complete them. If there are no others, it lets them.
func (c ServerCopy) holder(ctx context.Context, sentinels []string) (string, error) {
	others, unknown := replicasOf(ctx, sentinels, c.Password, c.Server)
	others = slices.DeleteFunc(others, func(address string) bool { return address == c.Address })

	var complete, started []string
	for _, address := range others {
		info, err := redis.Info(ctx, address, Manager(c.Password))
		switch {
		case err != nil:
			unknown = fmt.Errorf("it has lost its data, and %s, which may have a copy, does not respond: %w", address, err)
		case info["loading"] != "0":
			unknown = fmt.Errorf("it has lost its data, and %s still reads its copy", address)
		case info.HasKeys() && info["slave_priority"] == "0":
			started = append(started, address)
		case info.HasKeys():
			if err := c.relink(ctx, address, info); err != nil {
				return "", err
			}
			complete = append(complete, address)
		}
	}

	if len(complete) > 0 {
		return complete[0], nil
	}
	if unknown != nil || len(started) == 0 {
		return "", unknown
	}

	for _, address := range started {
		if _, err := redis.Once(ctx, address, Manager(c.Password), mayTakeOver); err != nil {
			return "", err
		}
	}
	return started[0], nil
}

// staleLink is after how many seconds without its primary the Sentinels may think that a replica is too old to take over.
const staleLink = 10

// relink makes such a replica forget how long it has been alone. Its data is still better than none. info is what it says about itself.
func (c ServerCopy) relink(ctx context.Context, address string, info redis.Fields) error {
	if info.Number("master_link_down_since_seconds") <= staleLink {
		return nil
	}
	_, err := redis.Once(ctx, address, Manager(c.Password), redis.Command{"MULTI"}, redis.Command{"REPLICAOF", "NO", "ONE"},
		redis.Command{"REPLICAOF", info["master_host"], info["master_port"]}, redis.Command{"EXEC"})
	return err
}

var mayTakeOver = redis.Command{"CONFIG", "SET", "replica-priority", "100"}
