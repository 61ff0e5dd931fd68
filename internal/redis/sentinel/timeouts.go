package sentinel

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"devctl/internal/redis"
)

// timeoutSetting is how long a Sentinel lets a primary be silent.
const timeoutSetting = "down-after-milliseconds"

const (
	// lateReply is the age of a ping from which on the agent checks whether its primary is gone.
	lateReply = 250 * time.Millisecond
	// suspectTime is how long after a primary's last reply a failover is likely, so that Adjust runs more often.
	suspectTime = 10 * time.Second
)

// Timeouts lets the Sentinel of a node wait redis.BusyLimit for a busy primary, and only downAfter for one that is gone.
// It changes that one Sentinel's opinion, so a failover still needs most of them.
type Timeouts struct {
	Sentinel string // host:port

	client   redis.Client
	suspects redis.Suspects
}

// Close closes the connection to the Sentinel.
func (t *Timeouts) Close() { t.client.Close() }

// Adjust sets the timeout of each primary. It returns the time until the next call.
func (t *Timeouts) Adjust(ctx context.Context, password string) (pause time.Duration, err error) {
	replies, err := t.client.Reuse(t.Sentinel, Manager(password)).Do(ctx, redis.Command{"SENTINEL", "MASTERS"})
	if err != nil {
		return time.Second, fmt.Errorf("ask the Sentinel at %s: %w", t.Sentinel, err)
	}
	servers := parseMasters(replies[0])

	pause = pingPeriod(len(servers))
	var orders [][]redis.Command
	for name, v := range servers {
		if isLate(v) && v.lastReply < suspectTime {
			pause = pingPeriod(len(servers)) / 5
		}
		if want := t.timeoutFor(v); want != v.timeout {
			orders = append(orders, []redis.Command{{"SENTINEL", "SET", name, timeoutSetting, milliseconds(want)}})
		}
	}

	if err := instruct(ctx, t.Sentinel, password, orders); err != nil {
		return pause, fmt.Errorf("set the timeouts of the Sentinel at %s: %w", t.Sentinel, err)
	}
	return pause, nil
}

func isLate(v view) bool { return v.unlinked || v.unanswered > lateReply }

func (t *Timeouts) timeoutFor(v view) time.Duration {
	if v.demoted { // it has restarted, and takes no writes
		return downAfter
	}
	if !isLate(v) {
		return redis.BusyLimit
	}
	switch t.suspects.Presence(v.primary) {
	case redis.Gone:
		return downAfter
	case redis.Busy:
		return redis.BusyLimit
	}
	return v.timeout
}

// StoredPassword returns the manager's password from the state of this node's Sentinel, or "" if it watches nothing yet.
// So the agent needs neither etcd nor a right to this secret.
func StoredPassword() (string, error) { return passwordIn(stateFile) }

func passwordIn(file string) (string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the Sentinel's state: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if password, found := strings.CutPrefix(line, "sentinel sentinel-pass "); found {
			return strings.Trim(password, "\"\n"), nil
		}
	}
	return "", nil
}
