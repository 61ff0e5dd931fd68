package main

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
)

const (
	maxAlarm       = 30.0 // seconds
	webhookAddress = prefix + ".1:18243"
)

// webhook notes when each message first arrives, by its alarm, state and node.
type webhook struct {
	mu       sync.Mutex
	arrivals map[string]time.Time
}

func (h *webhook) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var m struct {
		Status       string
		CommonLabels api.Labels
	}
	if json.NewDecoder(r.Body).Decode(&m) != nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if key := m.CommonLabels["alertname"] + " " + m.Status + " " + m.CommonLabels["node"]; h.arrivals[key].IsZero() {
		h.arrivals[key] = time.Now()
	}
}

func (b *bench) arrival(h *webhook, message string) (at time.Time, err error) {
	err = b.within(2*healTime, "the webhook gets "+message, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		at = h.arrivals[message]
		return !at.IsZero()
	})
	return at, err
}

// alarms measures how long the alarm for a killed node takes.
func (b *bench) alarms() (section, error) {
	s := section{
		title: "Alarms",
		text:  "The time from `docker kill` until a webhook gets the alarm `NodeDown`. Each worker runs a Prometheus and an Alertmanager.",
		head:  []string{"killed node", "alarm arrives", "bound", ""},
	}
	if err := b.standWithWebhook(); err != nil {
		return s, err
	}
	l, err := net.Listen("tcp", webhookAddress)
	if err != nil {
		return s, err
	}
	defer l.Close()
	hook := &webhook{arrivals: map[string]time.Time{}}
	go func() { _ = http.Serve(l, hook) }()
	if _, err := b.devctl("alarms", "test"); err != nil {
		return s, err
	}
	if _, err := b.arrival(hook, "Test firing "); err != nil {
		return s, err
	}
	for _, node := range []string{"data-1", "main-1", "worker-1", "worker-2"} {
		took, err := b.timeAlarm(hook, node)
		if err != nil {
			return s, err
		}
		s.rows = append(s.rows, append([]string{node, seconds(took)}, atMost(took.Seconds(), maxAlarm)...))
	}
	return s, errors.Join(b.destroy(), b.spec())
}

// timeAlarm kills a node, and returns when its alarm is over.
func (b *bench) timeAlarm(hook *webhook, node string) (time.Duration, error) {
	begun := time.Now()
	if _, err := b.command("docker", "kill", container(node)); err != nil {
		return 0, err
	}
	at, err := b.arrival(hook, "NodeDown firing "+node)
	if err == nil {
		_, err = b.arrival(hook, "NodeDown resolved "+node)
	}
	return at.Sub(begun), err
}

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
