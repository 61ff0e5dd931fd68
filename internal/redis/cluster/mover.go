package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
)

const (
	// moveTime is the time after which Move starts no further batch.
	moveTime = time.Second
	// moveTimeout is how long a member may take for one step.
	moveTimeout = 3 * time.Second
	// repairPause is the longest time between two checks of an open batch. A primary that has taken over waits for the next one.
	repairPause = 200 * time.Millisecond
)

// The mover's user only works during a call of Move, so the admin needs no right to read keys, and no member has to restart.
const (
	moverUser  = "mover"
	moverRules = "~* +cluster +script|load +evalsha +migrate +select +restore-asking +asking +get +set +exists +rename +unlink +memory|usage +wait +ping " +
		"+multi +exec +config|set +client|kill +client|pause +client|unpause +function|dump +function|restore"
)

// Mover moves slots until each shard of the spec has its share, and then takes the surplus shards out of the cluster. It works next to
// a Keeper, which adds the new shards and replaces failed primaries.
type Mover struct {
	Spec    api.RedisSpec
	Members []Member
	Admin   redis.Credentials
	// Confirm is called before each change. It fails if the caller may no longer act.
	Confirm func(context.Context) error
	// Hold only lets it finish the slots that are moving.
	Hold bool
}

// Move works for about a second. It reports whether there is more to do, also with an error. It may end at any moment.
func (m Mover) Move(ctx context.Context) (more bool, err error) {
	s := newSession(m.Members, m.Admin)
	defer s.close(ctx)
	retry := backoff.Backoff{Min: 2 * time.Millisecond, Max: repairPause}
	begun := time.Now()

	for {
		seen, silent := observeAll(ctx, s.admins)
		p := draw(m.Spec, m.Members, seen, silent)
		task, batch := p.nextTask()
		if task == taskBegin && m.Hold {
			task = taskWait
		}

		if task != taskWait {
			if err := m.Confirm(ctx); err != nil {
				return true, fmt.Errorf("confirm that this controller leads: %w", err)
			}
			involved := slices.Concat(p.shard(batch.from), p.shard(batch.to), p.surplus)
			newLogin, err := s.login(ctx, p, involved)
			if err != nil {
				return true, err
			}
			if newLogin { // another mover may have worked until now
				continue
			}
			if err := s.perform(ctx, p, task, batch); err != nil {
				return true, err
			}
		}

		if task != taskWait && task != taskRepair {
			retry.Reset()
		} else if err := retry.Wait(ctx); err != nil {
			return true, err
		}

		if resharding := p.resharding(); resharding == nil || resharding.Emptied {
			return false, nil
		}
		if time.Since(begun) > moveTime {
			return true, nil
		}
	}
}

// session has the connections of one call of Move, by address.
type session struct {
	creds          redis.Credentials
	admins, movers map[string]*redis.Client
}

func newSession(members []Member, admin redis.Credentials) *session {
	s := &session{redis.Credentials{User: moverUser, Password: rand.Text()}, map[string]*redis.Client{}, map[string]*redis.Client{}}
	for _, m := range members {
		s.admins[m.Address] = redis.NewClient(m.Address, admin)
	}
	return s
}

// login connects as the mover to those of the members that answer, and locks all earlier movers out there. It reports whether a connection is new.
func (s *session) login(ctx context.Context, p *picture, members []Member) (news bool, err error) {
	for _, m := range members {
		if _, answers := p.answers(m); !answers || s.movers[m.Address] != nil {
			continue
		}
		s.movers[m.Address] = redis.NewClient(m.Address, s.creds)
		news = true
		s.movers[m.Address].Timeout = moveTimeout
		_, err := s.admins[m.Address].Do(ctx, append(redis.Command{"ACL", "SETUSER", moverUser, "reset", "on", ">" + s.creds.Password}, strings.Fields(moverRules)...))
		if err == nil {
			_, err = s.movers[m.Address].Do(ctx, redis.Command{"CLIENT", "KILL", "USER", moverUser}, redis.Command{"SCRIPT", "LOAD", migrateScript})
		}
		if err != nil {
			return false, fmt.Errorf("prepare %s for moving slots: %w", m, err)
		}
	}
	return news, nil
}

// close ends the connections, and takes the password back. If that fails, it is a password that no process knows.
func (s *session) close(ctx context.Context) {
	for address, admin := range s.admins {
		if mover := s.movers[address]; mover != nil && mover.Connected() {
			mover.Close()
			_, _ = admin.Do(ctx, redis.Command{"ACL", "SETUSER", moverUser, "<" + s.creds.Password})
		}
		admin.Close()
	}
}

// perform does a task.
func (s *session) perform(ctx context.Context, p *picture, next task, b batch) error {
	if next == taskDismiss {
		return s.dismiss(ctx, p.surplus)
	}
	for _, stage := range s.migration(p, b).stages(next) {
		if err := stage(ctx); err != nil {
			return fmt.Errorf("move %s: %w", b, err)
		}
	}
	return nil
}

// dismiss makes members blank, so that a later shard can use their folders. Redis refuses this for a primary with keys.
func (s *session) dismiss(ctx context.Context, members []Member) error {
	for _, m := range members {
		if _, err := s.movers[m.Address].Do(ctx, redis.Command{"CLUSTER", "RESET", "HARD"}); err != nil {
			return fmt.Errorf("take %s out of the cluster: %w", m, err)
		}
	}
	return nil
}
