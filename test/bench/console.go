package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/test/browser"
)

const (
	consoleBound     = time.Second
	consoleWorkers   = 47 // with the main nodes, 50
	consoleInstances = 1000
)

var consoleHead = []string{"what", "median", "worst", "bound", ""}

func consoleRow(what string, times []time.Duration) []string {
	row := []string{what, seconds(median(times)), seconds(slices.Max(times))}
	return append(row, bounded("at most "+consoleBound.String(), median(times) <= consoleBound)...)
}

// consoleLoad measures how soon the console of a large stack is usable.
func (b *bench) consoleLoad() (section, error) {
	s := section{
		title: "The console of a large stack",
		text: "The time from opening the link in a new tab of Chromium until the overview has all nodes with their services. It includes the\n" +
			"sign-in. The controllers and etcd are real, and the agents are simulated. The bound is for the median.",
		head: consoleHead,
	}
	if err := b.destroy(); err != nil {
		return s, err
	}
	loads, err := b.runFleet(consoleWorkers, "-console", fmt.Sprint(consoleInstances))
	if err != nil {
		return s, err
	}
	var times []time.Duration
	for _, load := range loads {
		times = append(times, time.Duration(load.Time*float64(time.Second)))
	}
	s.rows = [][]string{consoleRow(fmt.Sprintf("usable with %d nodes and %d instances", consoleWorkers+3, consoleInstances), times)}
	return s, nil
}

// consoleFault measures how much later than `devctl status` the console shows a killed node.
func (b *bench) consoleFault() (section, error) {
	s := section{
		title: "A killed node in the console",
		text: "The time from the start of the first `devctl status` that misses a killed worker until the overview marks it, in Chromium.\n" +
			fmt.Sprintf("The supervisor is paused meanwhile, so the worker stays away. The bound is for the median of %d runs.", runs),
		head: consoleHead,
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	link, stop, err := b.startConsole()
	if err != nil {
		return s, err
	}
	defer stop()
	chromium, err := browser.Launch()
	if err != nil {
		return s, err
	}
	defer chromium.Close()
	page, err := chromium.NewPage(1360, func(report string) { progress("the console reports %s", report) })
	if err != nil {
		return s, err
	}
	healthy := browser.Exists(".topbar .badge.ok")
	if err := errors.Join(page.Send("Page.navigate", browser.Object{"url": link}, nil), page.Await(b.ctx, healthy)); err != nil {
		return s, err
	}
	var times []time.Duration
	for range runs {
		lag, err := b.consoleLag(page, "worker-2")
		if err := errors.Join(err, page.Await(b.ctx, healthy)); err != nil {
			return s, err
		}
		times = append(times, lag)
	}
	s.rows = [][]string{consoleRow("shown after `status` knows", times)}
	return s, nil
}

// startConsole runs `devctl console` until stop.
func (b *bench) startConsole() (link string, stop func(), err error) {
	binary, err := filepath.Abs("bin/devctl")
	if err != nil {
		return "", nil, err
	}
	cmd := exec.CommandContext(b.ctx, binary, "--stack", stackName, "console", "--no-browser")
	cmd.Dir, cmd.Env, cmd.Stderr = b.dir, append(os.Environ(), "DEVCTL_HOME="+b.home()), os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", nil, err
	}
	if link, err = bufio.NewReader(out).ReadString('\n'); err != nil {
		return "", nil, fmt.Errorf("devctl console prints no link: %w", errors.Join(err, cmd.Wait()))
	}
	return strings.TrimSpace(link), func() { _, _ = cmd.Process.Kill(), cmd.Wait() }, nil
}

func (b *bench) consoleLag(page *browser.Page, node string) (lag time.Duration, err error) {
	if _, err := b.command("docker", "pause", container("supervisor")); err != nil {
		return 0, err
	}
	defer func() {
		_, failed := b.command("docker", "unpause", container("supervisor"))
		err = errors.Join(err, failed)
	}()
	if _, err := b.command("docker", "kill", container(node)); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(b.ctx, healTime)
	defer cancel()
	for range backoff.Ticks(ctx, askPause) {
		asked := time.Now()
		if st, _ := b.status(); slices.ContainsFunc(st.Missing, func(n api.NodeStatus) bool { return n.Name == node }) {
			err := page.Await(ctx, browser.Exists(".node.bad[data-node="+node+"]"))
			return time.Since(asked), err
		}
	}
	return 0, fmt.Errorf("wait until %s is missing: %w", node, ctx.Err())
}
