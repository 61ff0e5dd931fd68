package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
)

const maxUp = 1.5

// size is how many nodes of each role there are, and how many shards with one primary and one replica each.
type size struct{ mains, workers, data, shards int }

func (s size) nodes() int { return s.mains + s.workers + s.data }

var shipped = size{3, 2, 3, 3}

// up measures the shipped stack.
func (b *bench) up() (section, error) {
	s := section{
		title: "`devctl up` against the bare script",
		text: fmt.Sprintf("The time to create a healthy stack from existing images. The bare script (`test/bench/bare-up.sh`) starts the same number of\n"+
			"containers from the same images, with systemd and Redis in them. `redis-cli` then creates a cluster. The script has no Ignition,\n"+
			"certificates, etcd, load balancer or state. %d turns.", runs),
		head: []string{"nodes", "devctl up", "bare script", "ratio", "bound", ""},
	}
	store, err := b.fillStore()
	if err != nil {
		return s, err
	}

	ours := func() error { _, err := b.devctl("up", "--yes"); return err }
	bare := func() error { return b.bareUp(shipped, store) }
	all, err := turns(runs, b.measured("devctl up", ours, b.destroy), b.measured("bare script", bare, b.bareDown))
	if err != nil {
		return s, err
	}

	s.rows = [][]string{append([]string{strconv.Itoa(shipped.nodes())}, compared(all[0], all[1], maxUp)...)}
	return s, nil
}

// fillStore creates the stack and removes it again. It returns the Docker volume that keeps the images of its nodes.
func (b *bench) fillStore() (string, error) {
	if err := errors.Join(b.destroy(), b.spec()); err != nil {
		return "", err
	}
	if err := b.stand(); err != nil {
		return "", err
	}

	const mounted = `{{range .Mounts}}{{if eq .Destination "/usr/lib/devctl"}}{{.Name}}{{end}}{{end}}`
	store, err := b.command("docker", "inspect", "--format", mounted, container("data-1"))
	return store, errors.Join(err, b.destroy())
}

func (b *bench) bareUp(n size, store string) error {
	return b.bareScript("up", b.images.Node.Ref, store, b.images.Deployed().Redis, barePrefix,
		strconv.Itoa(n.mains), strconv.Itoa(n.workers), strconv.Itoa(n.data), strconv.Itoa(n.shards))
}

func (b *bench) bareDown() error { return b.bareScript("down") }

func (b *bench) bareScript(args ...string) error {
	script, err := filepath.Abs("test/bench/bare-up.sh")
	if err != nil {
		return err
	}
	_, err = b.command(script, args...)
	return err
}
