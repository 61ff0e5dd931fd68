package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// compile measures the first build on a machine.
func (b *bench) compile() (section, error) {
	s := section{
		title: "The first `make build`",
		text: "The processor time to build devctl and the programs that it needs, with an empty build cache.\n" +
			"The time to download modules is not included.",
		head: []string{"what", "processor time"},
	}
	here, err := os.Getwd()
	if err != nil {
		return s, err
	}
	bin, err := filepath.Rel(here, filepath.Join(b.dir, "bin")) // the Makefile needs a relative path
	if err != nil {
		return s, err
	}
	ours, err := b.processorTime("make", "build", "BIN="+bin, "PULUMI_FROM=source")
	if err != nil {
		return s, err
	}
	s.rows = [][]string{{"`make build`", seconds(ours)}}
	return s, nil
}

// processorTime returns how much processor time a command takes with an empty build cache.
func (b *bench) processorTime(name string, args ...string) (_ time.Duration, err error) {
	cache := filepath.Join(b.dir, "cache")
	defer func() { err = errors.Join(err, os.RemoveAll(cache)) }()
	cmd := exec.CommandContext(b.ctx, name, args...)
	cmd.Env = append(os.Environ(), "GOCACHE="+cache, "CGO_ENABLED=0", "GOFLAGS=") // the Makefile sets its own flags
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	progress("%s: %s of processor time", cmd, seconds(used))
	return used, nil
}
