package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	everydayTurns    = 3
	maxEverydayRatio = 1.5
	maxCheckSeconds  = 3
	largeImage       = "localhost/devctl-bench/large"
)

// checkedService takes the image, the version and more keys.
const checkedService = `services:
  web: {image: %q, environment: {COLOUR: %s}, ports: ['9300:8080'], healthcheck: {test: [CMD, /app, check]}, %s}
`

// everyday compares commands on large inputs with their cheapest form.
func (b *bench) everyday() (s section, err error) {
	s = section{
		title: "Everyday commands",
		text: fmt.Sprintf("The stack is that of `devctl init`, with one service that has a health check and no visitors. Deploys take %d turns, and the other rows are one run.\n", everydayTurns) +
			"Sending a layer is what a deploy takes longer if its image has a new top layer of random bytes. It includes podman's unpacking, which `docker save` lacks.\n" +
			"The log has lines of 8 KB. Each of the 500 services depends on three others.",
		head: []string{"what", "devctl", "compared with", "which takes", "ratio", "bound", ""},
	}
	defer func() { err = errors.Join(err, b.removeSmall()) }()
	if err := b.standInit(func() error { return b.writeChecked(appImage, "") }); err != nil {
		return s, err
	}

	for _, measure := range []func() ([]string, error){b.sendLayer, b.readLog, b.deployWithHost, b.checkManyServices} {
		row, err := measure()
		if err != nil {
			return s, err
		}
		progress("%s", strings.Join(row, ", "))
		s.rows = append(s.rows, row)
	}
	return s, nil
}

// writeChecked writes checkedService with a new version.
func (b *bench) writeChecked(image, keys string) error {
	version := fmt.Sprint("v", time.Now().UnixNano())
	return os.WriteFile(filepath.Join(b.dir, "compose.yaml"), fmt.Appendf(nil, checkedService, image, version, keys), 0o644)
}

// timeChecked deploys a new version of checkedService.
func (b *bench) timeChecked(image, keys string) (time.Duration, error) {
	if err := b.writeChecked(image, keys); err != nil {
		return 0, err
	}
	return b.timeDevctl("deploy")
}

func (b *bench) timeDevctl(args ...string) (time.Duration, error) {
	return timed(func() error {
		_, err := b.devctl(args...)
		return err
	})()
}

func timesRow(what string, ours []time.Duration, other string, theirs []time.Duration) []string {
	each := ratios(ours, theirs)
	row := []string{what, seconds(median(ours)), other, seconds(median(theirs)), spread(each)}
	return slices.Concat(row, atMost(median(each), maxEverydayRatio))
}

func (b *bench) deployWithHost() ([]string, error) {
	update := func(keys string) func() (time.Duration, error) {
		return func() (time.Duration, error) {
			if _, err := b.timeChecked(appImage, keys); err != nil { // it adds or removes the hostname
				return 0, err
			}
			return b.timeChecked(appImage, keys)
		}
	}
	times, err := turns(everydayTurns, update("x-devctl: {host: "+readmeHost+", port: 8080}"), update(""))
	if err != nil {
		return nil, err
	}
	return timesRow("a deploy with a hostname", times[0], "one without", times[1]), nil
}

func (b *bench) sendLayer() ([]string, error) {
	var sent, saved []time.Duration
	for turn := range everydayTurns {
		image := fmt.Sprint(largeImage, ":", turn)
		const build = `mkdir -p large; head -c 300M /dev/urandom >large/data; printf 'FROM %s\nCOPY data /large\n' "$0" | docker build --tag "$1" --file - large`
		if _, err := b.command("sh", "-ec", build, appImage, image); err != nil {
			return nil, err
		}

		save, saveErr := timed(func() error {
			_, err := b.command("sh", "-c", `docker save "$0" >/dev/null`, image)
			return err
		})()
		first, firstErr := b.timeChecked(image, "")
		again, againErr := b.timeChecked(image, "")
		_, kept := b.uninterrupted().command("docker", "rmi", image)
		if err := errors.Join(saveErr, firstErr, againErr, kept); err != nil {
			return nil, err
		}
		sent = append(sent, first-again)
		saved = append(saved, save)
	}
	return timesRow("sending a layer of 300 MB", sent, "`docker save`", saved), nil
}

func (b *bench) readLog() ([]string, error) {
	var sizes, peaks []float64
	for _, lines := range []int{1250, 11250} {
		resp, err := http.Get(fmt.Sprintf("http://%s.10:%d/say?times=%d&text=%s", prefix, firstAppPort, lines, strings.Repeat("x", 8000)))
		if err != nil {
			return nil, fmt.Errorf("fill the log: %w", err)
		}
		_ = resp.Body.Close()

		args := []string{"logs", "web", "--since", "10m"}
		log, logErr := b.devctl(args...)
		_, peak, err := b.measureDevctl(args)
		if err := errors.Join(logErr, err); err != nil {
			return nil, err
		}
		sizes = append(sizes, float64(len(log))/1e6)
		peaks = append(peaks, peak)
	}

	mb := func(size float64) string { return fmt.Sprintf("%.0f MB", size) }
	ratio := peaks[1] / peaks[0]
	row := []string{"memory of `logs --since` for " + mb(sizes[1]), mb(peaks[1]), "a log of " + mb(sizes[0]), mb(peaks[0]), fmt.Sprintf("%.2f", ratio)}
	return slices.Concat(row, atMost(ratio, maxEverydayRatio)), nil
}

func (b *bench) checkManyServices() ([]string, error) {
	text := []byte("services:\n")
	for i := range 500 {
		var earlier []string
		for other := max(0, i-3); other < i; other++ {
			earlier = append(earlier, fmt.Sprint("s", other))
		}
		text = fmt.Appendf(text, "  s%d: {image: %q, depends_on: [%s]}\n", i, appImage, strings.Join(earlier, ", "))
	}
	if err := os.WriteFile(filepath.Join(b.dir, "compose.yaml"), text, 0o644); err != nil {
		return nil, fmt.Errorf("write the Compose file: %w", err)
	}

	took, err := b.timeDevctl("config", "check")
	return slices.Concat([]string{"`config check` of 500 services", seconds(took), "", "", ""}, atMost(took.Seconds(), maxCheckSeconds)), err
}
