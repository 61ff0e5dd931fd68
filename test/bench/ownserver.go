package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

const (
	maxFirstUp   = 120 // seconds
	maxOwnMemory = 300 // MB
)

// These processes are not devctl's own parts. All others count.
var (
	appProcess    = regexp.MustCompile(`^(app|postgres|patroni|pgbackrest)$`)
	debianProcess = regexp.MustCompile(`^(systemd.*|dbus-daemon|sshd.*|sh)$`)
)

const ownServerText = `The tutorial's app runs with PostgreSQL on one [server](../guides/servers.md) with 2 GB.
The server is a container with plain Debian 12, not a rented machine. Its packages come from a local folder, so the
time includes no downloads. The images already exist on the user's machine. Memory is the proportional set size after a
minute of orders. Each figure is from one run.`

// ownServer measures a stack on one small server, in the lab of the rehearsals.
func (b *bench) ownServer() (section, error) {
	s := section{title: "One server with 2 GB", text: ownServerText, head: []string{"what", "measured", "bound", ""}}
	var figures struct {
		Up  time.Duration
		KiB map[string]float64 // by the name of the processes
	}
	if err := b.inLab("TestServerFigures", &figures); err != nil {
		return s, err
	}
	up := append([]string{"the first `up`", seconds(figures.Up)}, atMost(figures.Up.Seconds(), maxFirstUp)...)
	s.rows = append([][]string{up}, serverMemoryRows(figures.KiB)...)
	return s, nil
}

// inLab runs a test that measures in the lab of the rehearsals, and reads its figures.
func (b *bench) inLab(test string, figures any) error {
	if err := b.destroy(); err != nil {
		return err
	}
	progress("installing servers")
	file := filepath.Join(b.dir, test+".json")
	_, err := b.checkout().command("go", "test", "-vet=off", "-count=1", "-timeout=1h", "./test/rehearsal", "-run=^"+test+"$", "-figures="+file)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, figures)
	}
	if err != nil {
		return fmt.Errorf("read the figures of %s: %w", test, err)
	}
	return nil
}

func serverMemoryRows(kib map[string]float64) (rows [][]string) {
	add := func(what string, mb float64, bound []string) {
		rows = append(rows, append([]string{what, fmt.Sprintf("%.1f MB", mb)}, bound...))
	}
	var own, app, debian float64
	for _, name := range slices.Sorted(maps.Keys(kib)) {
		switch mb := kib[name] * 1.024 / 1000; {
		case appProcess.MatchString(name):
			app += mb
		case debianProcess.MatchString(name):
			debian += mb
		default:
			own += mb
			add("`"+name+"`", mb, unbounded())
		}
	}
	add("their sum: devctl's own parts", own, atMost(own, maxOwnMemory))
	add("the app, PostgreSQL and Patroni", app, unbounded())
	add("Debian", debian, unbounded())
	return rows
}
