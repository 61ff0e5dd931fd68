package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	logsReceiver = prefix + ".1:9428" // this machine, in the stack's network
	logsNode     = "worker-1"

	delaySamples = 10
	backlogLines = 200_000
	senderIdle   = 20 * time.Second

	maxLogDelay     = 2      // seconds
	minLogRate      = 20_000 // lines a second
	maxSenderMemory = 30     // MB
)

// senderMemory prints the memory of the sender and of its journalctl.
const senderMemory = "pid=$(systemctl show --property MainPID --value devctl-logs.service); " +
	"for p in $pid $(cat /proc/$pid/task/*/children); do cat /proc/$p/smaps_rollup; echo next; done"

// logShipping measures how fast a node's lines reach VictoriaLogs, and what the sender costs.
func (b *bench) logShipping() (s section, err error) {
	s = section{
		title: "Log shipping",
		text: fmt.Sprintf("A stack of one main node and one worker sends its logs to VictoriaLogs on the same machine.\n"+
			"The delay is the worst of %d lines, until a query finds them, which includes the receiver's buffering.\n"+
			"The rate is that of a backlog of %d thousand lines of 100 bytes,\n"+
			"written without journald's rate limit. Memory is that of the sender and its `journalctl` together.\n"+
			"Resident memory includes pages that they share with the agent, and the mapped files of the journal.", delaySamples, backlogLines/1000),
		head: []string{"figure", "value", "bound", ""},
	}

	stop, err := b.shipToVictoriaLogs()
	defer func() { err = errors.Join(err, stop(), b.destroy(), b.spec()) }()
	if err != nil {
		return s, err
	}

	delay, err := b.logDelay()
	if err != nil {
		return s, err
	}
	progress("waiting until the sender is idle")
	time.Sleep(senderIdle)
	idle, err := b.senderMemory("Rss:")
	if err != nil {
		return s, err
	}
	rate, err := b.logRate()
	if err != nil {
		return s, err
	}
	busy, err := b.senderMemory("Anonymous:")

	s.rows = [][]string{
		append([]string{"seconds until a line is found", fmt.Sprintf("%.2f", delay.Seconds())}, atMost(delay.Seconds(), maxLogDelay)...),
		append([]string{"thousand lines a second", fmt.Sprintf("%.1f", rate/1000)}, atLeast(rate/1000, minLogRate/1000)...),
		append([]string{"resident MB while idle", fmt.Sprintf("%.1f", idle)}, atMost(idle, maxSenderMemory)...),
		append([]string{"anonymous MB right after the backlog", fmt.Sprintf("%.1f", busy)}, unbounded()...),
	}

	return s, err
}

// shipToVictoriaLogs creates the stack, and starts its receiver. Call stop also after an error.
func (b *bench) shipToVictoriaLogs() (stop func() error, err error) {
	stop = func() error { return nil }
	setting := "  devctl:logs: {url: 'http://" + logsReceiver + "/insert/opentelemetry/v1/logs'}\n"
	err = errors.Join(b.destroy(), b.spec(
		"  devctl:redis:", setting+"  devctl:redis:", "shards: 3", "shards: 0", "data:\n      count: 3", "data:\n      count: 0",
		"main:\n      count: 3", "main:\n      count: 1", "min: 2", "min: 1", "max: 2", "max: 1",
	))
	if err == nil {
		err = b.stand()
	}
	if err != nil {
		return stop, err
	}

	receiver := exec.Command("bin/victoria-logs", "-httpListenAddr="+logsReceiver, "-storageDataPath="+filepath.Join(b.dir, "logs"))
	if err := receiver.Start(); err != nil {
		return stop, fmt.Errorf("start VictoriaLogs: %w", err)
	}
	stop = func() error {
		err := receiver.Process.Kill()
		_ = receiver.Wait() // it was killed
		return err
	}

	_, err = b.timeLine("first")
	return stop, err
}

func (b *bench) logDelay() (time.Duration, error) {
	var delays []time.Duration
	for i := range delaySamples {
		delay, err := b.timeLine(fmt.Sprint("sample", i))
		if err != nil {
			return 0, err
		}
		delays = append(delays, delay)
	}

	return slices.Max(delays), nil
}

// timeLine writes a word to the node's journal, and returns when a query has found it.
func (b *bench) timeLine(word string) (time.Duration, error) {
	if _, err := b.onNode(logsNode, "echo "+word+" | systemd-cat --identifier=bench"); err != nil {
		return 0, err
	}

	written := time.Now()
	err := b.until("the receiver has the line", func() bool { return countLogs("service.name:=bench "+word) == "1" })

	return time.Since(written), err
}

// logRate returns the lines a second with which the sender works off a backlog.
func (b *bench) logRate() (float64, error) {
	const format = "systemctl stop devctl-logs && systemd-run --wait --quiet -p LogRateLimitBurst=1000000 -p SyslogIdentifier=flood " +
		"seq --format='%%08g GET /orders/7 200 12ms %s' %d && journalctl --sync && systemctl start devctl-logs"
	progress("writing the backlog")
	if _, err := b.onNode(logsNode, fmt.Sprintf(format, strings.Repeat("x", 68), backlogLines)); err != nil {
		return 0, err
	}

	started := time.Now()
	var count string
	err := b.until("the receiver has each line", func() bool {
		time.Sleep(200 * time.Millisecond) // queries share the processors with the sender
		count = countLogs("service.name:=flood")
		return count == fmt.Sprint(backlogLines)
	})
	if err != nil {
		return 0, fmt.Errorf("%w; it has %s", err, count)
	}

	return backlogLines / time.Since(started).Seconds(), nil
}

// countLogs returns the number of lines that a query finds, or "" if the receiver does not respond.
func countLogs(query string) string {
	resp, err := http.PostForm("http://"+logsReceiver+"/select/logsql/query", url.Values{"query": {query + " | stats count() n"}})
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a part matches no number

	return strings.Trim(string(text), "{\"n:}\n")
}

// senderMemory adds up one field of the kernel's figures for both processes.
func (b *bench) senderMemory(field string) (total float64, err error) {
	rollups, err := b.onNode(logsNode, senderMemory)
	if err != nil {
		return 0, err
	}

	for rollup := range strings.SplitSeq(strings.TrimSuffix(rollups, "next"), "next") {
		total += megabytes(rollup, field)
	}

	return total, nil
}
