package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

// usage is the cost of a step, in seconds and megabytes.
type usage struct {
	Step                         string
	Time                         float64
	Controllers, Etcd            float64 // processor time of all three
	ControllerMemory, EtcdMemory float64 // the most that one of them has had so far
	ToEtcd, FromEtcd             float64
}

// cost runs a step.
func (c *cluster) cost(step func(context.Context) error) (usage, error) {
	ctx, cancel := context.WithTimeout(c.ctx, stepTime)
	defer cancel()
	before, err := c.used(ctx)
	if err != nil {
		return usage{}, err
	}
	begun := time.Now()
	if err := step(ctx); err != nil {
		return usage{}, err
	}
	took := time.Since(begun)
	u, err := c.used(ctx)
	u.Time, u.Controllers, u.Etcd = took.Seconds(), u.Controllers-before.Controllers, u.Etcd-before.Etcd
	u.ToEtcd, u.FromEtcd = u.ToEtcd-before.ToEtcd, u.FromEtcd-before.FromEtcd
	return u, err
}

// used returns the usage since the start.
func (c *cluster) used(ctx context.Context) (u usage, err error) {
	for _, url := range c.endpoints("https://", memberPort) {
		metrics, err := call(ctx, &http.Transport{TLSClientConfig: c.root, DisableKeepAlives: true}, http.MethodGet, url+"/metrics", nil)
		if err != nil {
			return u, err
		}
		u.ToEtcd += number(metrics, "\netcd_network_client_grpc_received_bytes_total", 0) / 1e6
		u.FromEtcd += number(metrics, "\netcd_network_client_grpc_sent_bytes_total", 0) / 1e6
	}
	if u.Controllers, u.ControllerMemory, err = usedBy(c.controllers); err == nil {
		u.Etcd, u.EtcdMemory, err = usedBy(c.members)
	}
	return u, err
}

func usedBy(pids []int) (seconds, megabytes float64, err error) {
	const user, system, ticks = 11, 12, 100 // see proc_pid_stat(5)
	for _, pid := range pids {
		stat, errStat := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		status, errStatus := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err := errors.Join(errStat, errStatus); err != nil {
			return 0, 0, err
		}
		seconds += (number(stat, ")", user) + number(stat, ")", system)) / ticks
		megabytes = max(megabytes, number(status, "VmHWM:", 0)*1024/1e6)
	}
	return seconds, megabytes, nil
}

// number returns the n-th word after a mark, or 0.
func number(text []byte, mark string, n int) (value float64) {
	_, rest, _ := strings.Cut(string(text), mark)
	if words := strings.Fields(rest); n < len(words) {
		value, _ = strconv.ParseFloat(words[n], 64)
	}
	return value
}
