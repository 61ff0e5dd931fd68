package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const (
	ballastMB = 790 // with its base, the image has about 880 MB
	maxChange = 2
)

// change measures the deployment of a one-line change in a large image.
func (b *bench) change() (s section, err error) {
	s = section{
		title: "A one-line change in a large image",
		text: fmt.Sprintf("The image has about 880 MB, and its last layer changes. Docker compresses the other layers once, for the first change. %d turns.",
			serverTurns),
		head: []string{"what", "devctl deploy", "docker compose up --build", "ratio", "bound", ""},
	}
	program, err := b.findCompose()
	if err != nil {
		return s, fmt.Errorf("install Docker Compose (Debian package docker-compose): %w", err)
	}
	compose := func(args ...string) error { return b.compose(program, "stacks/bench-services.yaml", args...) }
	folder := filepath.Join(b.dir, "stacks", "large")
	write := func(name, text string) error { return os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644) }
	dockerfile := fmt.Sprintf("FROM %s\nRUN head -c %dMB /dev/urandom >/tmp/ballast\nCOPY line /\n", b.images.Deployed().Redis, ballastMB)
	if err := errors.Join(b.stand(), os.MkdirAll(folder, 0o755), write("Dockerfile", dockerfile)); err != nil {
		return s, err
	}
	edited := func(name string, deploy func() error) func() (time.Duration, error) {
		return b.measured(name, func() error { return errors.Join(write("line", time.Now().String()), deploy()) }, func() error { return nil })
	}
	ours := edited("devctl, one line", func() error {
		return b.deployServices("  large: {build: large, healthcheck: {test: [CMD, redis-cli, ping], interval: 1h}}\n")
	})
	theirs := edited("Compose, one line", func() error { return compose("up", "--build", "--detach") })
	defer func() { err = errors.Join(err, compose("down", "--rmi=local"), b.spec()) }()
	all, err := turns(2+serverTurns, ours, theirs) // the first turn brings the whole image
	if err != nil {
		return s, err
	}
	each := ratios(all[0], all[1])
	s.rows = [][]string{
		append([]string{"the first change", seconds(all[0][1]), seconds(all[1][1]), spread(each[1:2])}, unbounded()...),
		append([]string{"later changes", seconds(median(all[0][2:])), seconds(median(all[1][2:])), spread(each[2:])}, atMost(median(each[2:]), maxChange)...),
	}
	return s, nil
}
