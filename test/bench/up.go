package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"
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
	ratio, row, err := b.upAgainstBare(store)
	s.rows = [][]string{append(row, atMost(ratio, maxUp)...)}
	return s, err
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

// upAgainstBare returns the ratio to the bare script, and the first cells of its row.
func (b *bench) upAgainstBare(store string) (ratio float64, row []string, err error) {
	ours := func() (time.Duration, error) {
		took, err := timed(func() error { _, err := b.devctl("up", "--yes"); return err })()
		if err != nil {
			return 0, err
		}
		progress("devctl up, %d nodes: %s", shipped.nodes(), seconds(took))
		return took, b.destroy()
	}
	bare := func() (time.Duration, error) {
		took, err := timed(func() error { return b.bareUp(shipped, store) })()
		if err != nil {
			return 0, err
		}
		progress("bare script, %d nodes: %s", shipped.nodes(), seconds(took))
		return took, b.bareDown()
	}
	all, err := turns(runs, ours, bare)
	if err != nil {
		return 0, nil, err
	}
	each := ratios(all[0], all[1])
	return median(each), []string{strconv.Itoa(shipped.nodes()), seconds(median(all[0])), seconds(median(all[1])), spread(each)}, nil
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
