package sentinel

import (
	"context"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/wake"
	"devctl/internal/redis"
)

const (
	switchChannel = "+switch-master" // on which a Sentinel reports that it names another primary

	leastFollowPause = 50 * time.Millisecond  // many primaries change at once when a machine is lost
	deafFollowPause  = 500 * time.Millisecond // while a Sentinel cannot report changes
	mostFollowPause  = 3 * time.Second        // a report may get lost with its connection
)

// Follower knows the primaries on which most Sentinels agree. It needs no password. It asks when a Sentinel reports a change, and
// otherwise rarely: with many servers, the questions would keep the Sentinels busy.
type Follower struct {
	sentinels []string
	news      wake.Signal
	stop      context.CancelFunc // ends the subscriptions
	asked     time.Time
	primaries map[string]string
}

// Next returns the primaries (host:port) by group when they may have changed, and at the latest after the pause. ctx must be the same
// in all calls.
func (f *Follower) Next(ctx context.Context, sentinels, groups []string, pause time.Duration) map[string]string {
	if len(groups) == 0 {
		sentinels = nil
	}
	if !slices.Equal(sentinels, f.sentinels) {
		f.subscribe(ctx, sentinels)
	}
	select {
	case <-ctx.Done():
		return nil
	case <-f.news:
		_ = backoff.Sleep(ctx, leastFollowPause-time.Since(f.asked))
	case <-time.After(pause):
		complete := !slices.ContainsFunc(groups, func(group string) bool { return f.primaries[group] == "" })
		if complete && time.Since(f.asked) < mostFollowPause {
			return f.primaries
		}
	}
	f.asked = time.Now()
	f.primaries = askPrimaries(ctx, sentinels, groups)
	return f.primaries
}

// subscribe listens to these Sentinels instead of the last ones.
func (f *Follower) subscribe(ctx context.Context, sentinels []string) {
	if f.stop != nil {
		f.stop()
	}
	ctx, stop := context.WithCancel(ctx)
	news := wake.New()
	f.sentinels = sentinels
	f.news = news
	f.stop = stop
	for _, address := range sentinels {
		go func() {
			for ctx.Err() == nil {
				listen(ctx, address, news.Send)
				news.Send()
				_ = backoff.Sleep(ctx, deafFollowPause)
			}
		}()
	}
}

// listen calls report when it has subscribed to a Sentinel, and for each change. It returns when it can no longer listen.
func listen(ctx context.Context, sentinel string, report func()) {
	c := redis.NewClient(sentinel, redis.Credentials{User: "default"})
	defer c.Close()
	c.Subscribe(ctx, switchChannel, report)
}

// askPrimaries asks the Sentinels for the primaries of these groups. It does not wait for a silent Sentinel if the others agree.
func askPrimaries(ctx context.Context, sentinels, groups []string) map[string]string {
	if len(groups) == 0 {
		return nil
	}
	var questions []redis.Command
	for _, group := range groups {
		questions = append(questions, redis.Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", group})
	}
	answers := make(chan []string, len(sentinels))
	for _, address := range sentinels {
		go func() {
			replies, _ := redis.Once(ctx, address, redis.Credentials{User: "default"}, questions...) // a Sentinel that does not respond has no vote
			answers <- replies
		}()
	}
	out := map[string]string{}
	views := make([][]view, len(groups))
	for left := len(sentinels); left > 0 && len(out) < len(groups); left-- {
		for i, reply := range <-answers {
			views[i] = append(views[i], view{primary: strings.Replace(reply, "\n", ":", 1)})
			if primary := agreed(views[i], len(sentinels)); primary != "" {
				out[groups[i]] = primary
			}
		}
	}
	return out
}
