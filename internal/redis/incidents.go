package redis

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"devctl/api"
)

const (
	// slowCommand is the time from which on a command is reported. All other clients wait that long.
	slowCommand = time.Second
	// incidentTime is for how long an incident is reported.
	incidentTime = 10 * time.Minute
	// repeatedFailovers is more than a failure and the way back, or a rolling restart, cause in that time.
	repeatedFailovers = 4
)

// SlowCommand is an entry of the slow log. It has no arguments, because these are user data.
type SlowCommand struct {
	Name     string        `json:"name"`
	Duration time.Duration `json:"duration"`
	Ended    time.Time     `json:"ended"`
}

// Incidents is what has recently disturbed the clients of a server or a shard.
type Incidents struct {
	Slow      SlowCommand                  `json:"slow,omitzero"`      // the latest one
	Failovers [repeatedFailovers]time.Time `json:"failovers,omitzero"` // the latest changes of the primary, newest first
}

// AddFailover records that the primary has changed.
func (i *Incidents) AddFailover(now time.Time) {
	copy(i.Failovers[1:], i.Failovers[:])
	i.Failovers[0] = now.UTC().Truncate(time.Second)
}

// AddSlow records a command, unless a later one is known. It reports whether it has.
func (i *Incidents) AddSlow(c SlowCommand) bool {
	isNew := c.Ended.After(i.Slow.Ended)
	if isNew {
		i.Slow = c
	}
	return isNew
}

// Conditions returns the recent incidents of a server or a shard. name is empty for a shard, and title starts the messages.
func (i Incidents) Conditions(name, title string, now time.Time) (out api.Conditions) {
	if now.Sub(i.Slow.Ended) < incidentTime {
		c := api.CodeRedisBlocked.Of(name, "%s was blocked for %.1f s by the command %s at %s UTC",
			title, i.Slow.Duration.Seconds(), i.Slow.Name, i.Slow.Ended.UTC().Format(time.TimeOnly))
		out = append(out, c.WithNext("split it into shorter commands"))
	}
	if oldest := i.Failovers[repeatedFailovers-1]; now.Sub(oldest) < incidentTime {
		c := api.CodeRedisFailovers.Of(name, "%s has changed its primary %d times since %s UTC, and each failover can lose writes",
			title, repeatedFailovers, oldest.UTC().Format(time.TimeOnly))
		out = append(out, c.WithNext("look for crashes in `devctl logs`"))
	}
	return out
}

// commandName matches the names of commands. Clients choose the text in the slow log.
var commandName = regexp.MustCompile(`^[A-Z_.]{1,32}$`)

// LatestSlowCommand returns the last command that has blocked the Redis at address (host:port), or the zero value.
func LatestSlowCommand(ctx context.Context, address string, creds Credentials) (SlowCommand, error) {
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	reply, err := askMember(ctx, address, creds, nil, []Command{{"SLOWLOG", "GET", "128"}})
	if err != nil {
		return SlowCommand{}, fmt.Errorf("read the slow log of Redis at %s: %w", address, err)
	}

	entries, _ := reply.([]any) // the newest is the first
	for _, entry := range entries {
		fields, _ := entry.([]any) // ID, Unix time, microseconds, words, and the client
		if len(fields) < 4 {
			continue
		}
		ended, _ := strconv.ParseInt(Text(fields[1]), 10, 64)
		microseconds, _ := strconv.ParseInt(Text(fields[2]), 10, 64)
		name, _, _ := strings.Cut(strings.ToUpper(Text(fields[3])), "\n")
		c := SlowCommand{Name: name, Duration: time.Duration(microseconds) * time.Microsecond, Ended: time.Unix(ended, 0).UTC()}
		if c.Duration >= slowCommand && commandName.MatchString(name) {
			return c, nil
		}
	}
	return SlowCommand{}, nil
}

// IsCrowded reports whether Redis has refused a connection, because it has all that it accepts. Its errors have no codes.
func IsCrowded(err error) bool {
	return err != nil && strings.Contains(err.Error(), "max number of clients")
}
