package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"devctl/api"

	"devctl/internal/base/backoff"
)

const (
	crowdSingle     = 400
	crowdReplicated = 100
	crowdBatch      = 50 // servers that are requested at once
	maxCrowdLoad    = 25 // percent of a core

	busyTime = 10 * time.Minute
)

// crowd measures a stack with hundreds of Redis servers.
func (b *bench) crowd() (section, error) {
	s := section{
		title: "Redis servers on request: a full stack",
		text:  fmt.Sprintf("The stack has %d servers without a replica, and %d with one. One more comes from the page.", crowdSingle, crowdReplicated),
		head:  []string{"what", "value", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}
	for done := 0; done < crowdSingle+crowdReplicated; done += crowdBatch {
		progress("%d servers run", done)
		if err := b.request(crowdBatch, done/crowdSingle); err != nil {
			return s, err
		}
	}
	load, _, err := b.idleLoad(`devctld agent|^haproxy|\[sentinel\]`)
	if err != nil {
		return s, err
	}
	all, err := turns(serverTurns, b.measured("devctl, one more", b.visit, func() error { return backoff.Sleep(b.ctx, 3*time.Second) }),
		b.measured("podman, one more", func() error { return b.podmanRedis(1, 0, 0) }, b.podmanStop))
	if err != nil {
		return s, err
	}
	each := ratios(all[0], all[1])
	s.rows = [][]string{
		append([]string{"idle Sentinels, agents and HAProxy", fmt.Sprintf("%.1f %% of a core", load)}, atMost(load, maxCrowdLoad)...),
		append([]string{"one more server in " + seconds(median(all[0])) + ", against `podman run`", spread(each)}, atMost(median(each), maxOne)...),
	}
	return s, b.destroy()
}

// visit gets a server from the page, and writes a key.
func (b *bench) visit() error {
	resp, err := http.Post("http://"+prefix+".10:8080/instance", "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var one struct{ IP, Port, Password string }
	if err := json.NewDecoder(resp.Body).Decode(&one); err != nil {
		return fmt.Errorf("the page answers %s: %w", resp.Status, err)
	}
	c := redis.NewClient(&redis.Options{Addr: one.IP + ":" + one.Port, Password: one.Password})
	defer c.Close()
	return c.Set(b.ctx, "key", "value", 0).Err()
}

// idleLoad returns how many percent of a core some processes use on all nodes and on the workers, after they have come to rest.
// pattern matches their command lines.
func (b *bench) idleLoad(pattern string) (all, ofWorkers float64, err error) {
	st, err := b.status()
	if err != nil {
		return 0, 0, err
	}
	script := fmt.Sprintf(`pids=$(pgrep -f '%s')
ticks() { for p in $pids; do cat /proc/$p/stat; done 2>/dev/null | awk '{sum += $14 + $15} END {print sum + 0}'; }
sleep %[2]v; before=$(ticks); sleep %[2]v; echo $(($(ticks) - before))`, pattern, quietTime.Seconds())
	ticks := make([]float64, len(st.Nodes)) // of 10 ms
	var nodes errgroup.Group
	for i, n := range st.Nodes {
		nodes.Go(func() error {
			out, err := b.onNode(n.Name, script)
			if err == nil {
				_, err = fmt.Sscan(out, &ticks[i])
			}
			return err
		})
	}
	err = nodes.Wait()
	for i, n := range st.Nodes {
		if all += ticks[i] / quietTime.Seconds(); n.Role == api.RoleWorker {
			ofWorkers += ticks[i] / quietTime.Seconds()
		}
	}
	return all, ofWorkers, err
}

// busy counts the failovers of servers that have no fault.
func (b *bench) busy() (section, error) {
	s := section{
		title: "Redis servers on request: a busy machine",
		text:  fmt.Sprintf("Other processes keep all processors busy for %s. %d servers have a replica.", busyTime, fewServices),
		head:  []string{"what", "value", "bound", ""},
	}
	if err := b.serveOld(); err != nil {
		return s, err
	}
	if err := b.request(fewServices, 1); err != nil {
		return s, err
	}
	begun := time.Now()
	ctx, cancel := context.WithTimeout(b.ctx, busyTime)
	defer cancel()
	var all errgroup.Group
	for range runtime.NumCPU() {
		all.Go(exec.CommandContext(ctx, "sha256sum", "/dev/zero").Run)
	}
	if err := all.Wait(); ctx.Err() == nil {
		return s, err
	}
	log, err := b.onNode(workers[0], fmt.Sprint("systemctl is-active sentinel && journalctl --unit sentinel --since @", begun.Unix()))
	if err != nil {
		return s, err
	}
	failovers := strings.Count(log, "+switch-master")
	s.rows = [][]string{append([]string{"failovers", fmt.Sprint(failovers)}, atMost(float64(failovers), 0)...)}
	return s, b.dismiss()
}
