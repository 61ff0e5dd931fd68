package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/units"
)

const (
	folderFiles = 20
	maxArrival  = 2.0 // seconds
)

const folderService = `services: {idle: {image: %s, entrypoint: [sleep, infinity], stop_signal: SIGKILL, volumes: ['uploads:/uploads']}}
volumes: {uploads: {x-devctl: {replicated: true}}}
`

// folders measures how long a file takes to reach the replicas of a replicated folder.
func (b *bench) folders() (section, error) {
	s := section{
		title: "Replicated folders",
		text: fmt.Sprintf("One of three workers writes %d files of 4 KiB, one every two seconds. A file has arrived when it has its name on both others.\n"+
			"All times are those of the file system.", folderFiles),
		head: []string{"what", "value", "bound", ""},
	}
	if err := b.standWithServices(3, folderService); err != nil {
		return s, err
	}
	enter := "cd " + units.VolumeFolder("uploads") + "; "
	if _, err := b.onNode("worker-1", enter+fmt.Sprintf("for i in $(seq %d); do head -c 4096 /dev/urandom >$i; sleep 2; done", folderFiles)); err != nil {
		return s, err
	}
	arrivals := make([]time.Duration, folderFiles)
	for _, node := range []string{"worker-2", "worker-3"} {
		// A replica keeps the time of the write. Its last change of status is when it got its name.
		out, err := b.onNode(node, enter+fmt.Sprintf(`for i in $(seq %d); do timeout 60 sh -c "until [ -e $i ]; do sleep 0.1; done"; stat -c '%%.6Y %%.6Z' $i; done`, folderFiles))
		if err != nil {
			return s, err
		}
		times := strings.NewReader(out)
		for i := range arrivals {
			var written, arrived float64
			if _, err := fmt.Fscan(times, &written, &arrived); err != nil {
				return s, fmt.Errorf("read the times of the files on %s: %w", node, err)
			}
			arrivals[i] = max(arrivals[i], time.Duration((arrived-written)*float64(time.Second)))
		}
	}
	usual, slowest := median(arrivals), slices.Max(arrivals)
	s.rows = [][]string{
		append([]string{"a small file reaches all replicas, median", seconds(usual)}, atMost(usual.Seconds(), maxArrival)...),
		append([]string{"the slowest file", seconds(slowest)}, atMost(slowest.Seconds(), maxArrival)...),
	}
	return s, errors.Join(b.destroy(), b.spec())
}

// standWithServices replaces the stack with one that has no Redis. services is a Compose file, with %s for an image.
func (b *bench) standWithServices(workers int, services string) error {
	const file = "bench-services.yaml"
	small := []string{
		"main:\n      count: 3", "main:\n      count: 1", "data:\n      count: 3", "data:\n      count: 0", "shards: 3", "shards: 0",
		"min: 2", fmt.Sprint("min: ", workers), "max: 2", fmt.Sprint("max: ", workers),
	}
	if err := errors.Join(b.destroy(), b.spec(small...)); err != nil {
		return err
	}
	if err := b.stand(); err != nil { // this builds the image of the service
		return err
	}

	text := fmt.Sprintf(services, b.images.Deployed().HAProxy)
	err := errors.Join(b.spec(append(small, "  devctl:redis:", "  devctl:services: ["+file+"]\n  devctl:redis:")...),
		os.WriteFile(filepath.Join(b.dir, "stacks", file), []byte(text), 0o644))
	if err == nil {
		_, err = b.devctl("up", "--yes")
	}
	return err
}
