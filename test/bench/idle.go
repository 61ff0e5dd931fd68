package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
)

const idleTitle = "Processor use of an idle stack"

// webhookAddress is on this machine. An idle stack sends it nothing.
const webhookAddress = prefix + ".1:18243"

// quietTime lets a stack come to rest.
const quietTime = 20 * time.Second

// Bounds in percent of a core.
const (
	maxIdle       = 18
	maxIdleSmall  = 5
	maxMonitoring = 5
)

// idle measures the processor time of a stack without clients.
func (b *bench) idle() (section, error) {
	s := section{
		title: idleTitle,
		text: fmt.Sprintf("All processes on the 8 nodes of the default stack, as their cgroups count them in %s without clients. The stack has rested for %s.\n"+
			"The stack of `devctl init` has two nodes and one service.",
			idleTime, quietTime),
		head: []string{"what", "percent of a core", "bound", ""},
	}
	if err := b.destroy(); err != nil {
		return s, err
	}
	if err := errors.Join(b.spec(), b.stand()); err != nil {
		return s, err
	}
	plain, err := b.idleUse()
	if err != nil {
		return s, err
	}
	progress("the idle stack uses %.1f %% of a core", plain)
	if err := b.standWithWebhook(); err != nil {
		return s, err
	}
	monitored, err := b.idleUse()
	if err != nil {
		return s, err
	}
	if err := b.standSmall(); err != nil {
		return s, err
	}
	small, err := b.idleUse()
	if err != nil {
		return s, err
	}
	s.rows = [][]string{
		append([]string{"the stack", fmt.Sprintf("%.1f", plain)}, atMost(plain, maxIdle)...),
		append([]string{"what monitoring adds", fmt.Sprintf("%.1f", monitored-plain)}, atMost(monitored-plain, maxMonitoring)...),
		append([]string{"the stack of `init`", fmt.Sprintf("%.1f", small)}, atMost(small, maxIdleSmall)...),
	}
	return s, b.removeSmall()
}

// idleUse returns how many percent of a core the stack uses.
func (b *bench) idleUse() (float64, error) {
	st, err := b.status()
	if err != nil {
		return 0, err
	}
	var used [2]float64 // seconds
	var read [2]time.Time
	for i, pause := range []time.Duration{quietTime, idleTime} {
		if err := backoff.Sleep(b.ctx, pause); err != nil {
			return 0, err
		}
		read[i] = time.Now()
		for _, n := range st.Nodes {
			out, err := b.onNode(n.Name, processorSeconds)
			if err != nil {
				return 0, err
			}
			var seconds float64
			if _, err := fmt.Sscan(out, &seconds); err != nil {
				return 0, fmt.Errorf("%s says %q: %w", n.Name, out, err)
			}
			used[i] += seconds
		}
	}
	return 100 * (used[1] - used[0]) / read[1].Sub(read[0]).Seconds(), nil
}

// processorSeconds prints the processor time of a node, with either version of cgroups.
const processorSeconds = `awk '{print $1 / 1e9}' /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null ||
awk '/^usage_usec/ {print $2 / 1e6}' /sys/fs/cgroup/cpu.stat`

// standWithWebhook replaces the stack with one that sends its alarms to this machine.
func (b *bench) standWithWebhook() error {
	secrets := filepath.Join(b.dir, "alarms.secrets")
	err := errors.Join(b.destroy(), b.spec("  devctl:redis:", "  devctl:monitoring: {}\n  devctl:alarms: {webhook: {}}\n  devctl:redis:"),
		os.WriteFile(secrets, []byte("alarms-webhook-url=http://"+webhookAddress), 0o600))
	if err != nil {
		return err
	}
	if _, err := b.devctl("secrets", "import", secrets); err != nil {
		return err
	}
	if err := b.stand(); err != nil {
		return err
	}
	return b.awaitAlertmanagers()
}

// awaitAlertmanagers waits for both pairs of servers, which `up` does not.
func (b *bench) awaitAlertmanagers() error {
	complete := func(row api.KindStatus) bool { return strings.Contains(row.Text, "Prometheus 2/2, Alertmanager 2/2") }
	return b.until("the monitoring runs", func() bool {
		st, err := b.status()
		return err == nil && slices.ContainsFunc(st.Kinds, complete)
	})
}
