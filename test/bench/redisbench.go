package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	toolTurns   = 7
	toolClients = "50"
	toolSeconds = 4 // for each command; redis-benchmark only notices every 250 ms that it is done
	minToolRate = 0.9
)

// toolRates are the requests per second of SET and of GET.
type toolRates [2]float64

// redisBench checks that `devctl redis bench` measures Redis, and not itself.
func (b *bench) redisBench() (section, error) {
	s := section{
		title: "devctl redis bench",
		text: fmt.Sprintf("Requests per second that it and `redis-benchmark --cluster` get from the Redis Cluster. Both have %s clients\n"+
			"without a pipeline, and 1,000 keys with an expiry in each shard. The figures are medians of %d turns.", toolClients, toolTurns),
		head: []string{"command", "bytes", "devctl", "redis-benchmark", "ratio", "bound", ""},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	a, err := b.access()
	if err != nil {
		return s, err
	}
	for _, size := range []int{128, 4096} {
		progress("redis bench and redis-benchmark: %d bytes", size)
		expected, err := b.ownTool(size)
		if err != nil {
			return s, err
		}
		measured, err := turns(toolTurns,
			func() (toolRates, error) { return b.ownTool(size) },
			func() (toolRates, error) { return b.standardTool(a, size, expected) })
		if err != nil {
			return s, err
		}
		for i, command := range []string{"SET", "GET"} {
			var ours, theirs []float64
			for turn := range measured[0] {
				ours, theirs = append(ours, measured[0][turn][i]), append(theirs, measured[1][turn][i])
			}
			all := ratios(ours, theirs)
			row := []string{command, strconv.Itoa(size), fmt.Sprintf("%.0f/s", median(ours)), fmt.Sprintf("%.0f/s", median(theirs)), spread(all)}
			s.rows = append(s.rows, append(row, atLeast(median(all), minToolRate)...))
		}
	}
	return s, nil
}

func (b *bench) ownTool(size int) (toolRates, error) {
	out, err := b.devctl("redis", "bench", "-o", "json", "--sizes", strconv.Itoa(size), "--clients", toolClients,
		"--duration", fmt.Sprint(2*toolSeconds, "s"))
	if err != nil {
		return toolRates{}, err
	}
	var report struct {
		Results [2]struct{ RequestsPerSecond float64 }
	}
	err = json.Unmarshal([]byte(out), &report)
	return toolRates{report.Results[0].RequestsPerSecond, report.Results[1].RequestsPerSecond}, err
}

// standardTool runs redis-benchmark, which takes a number of requests instead of a time.
func (b *bench) standardTool(a access, size int, expected toolRates) (rates toolRates, err error) {
	const key = "bench:{tag}:__rand_int__"
	for i, command := range [][]string{{"SET", key, strings.Repeat("0", size), "EX", "20"}, {"GET", key}} {
		out, err := b.command("redis-benchmark", slices.Concat([]string{
			"--cluster", "-h", a.Address, "-p", strconv.Itoa(a.Port), "--user", a.Username, "-a", a.Password,
			"-c", toolClients, "-r", "1000", "-n", strconv.Itoa(int(expected[i] * toolSeconds)), "--csv",
		}, command)...)
		if err != nil {
			return rates, err
		}
		_, line, _ := strings.Cut(out, "\n\""+command[0]) // "SET …","RATE",…
		_, figures, _ := strings.Cut(line, `","`)
		if _, err := fmt.Sscanf(figures, "%f", &rates[i]); err != nil {
			return rates, fmt.Errorf("read the rate of redis-benchmark in %q: %w", out, err)
		}
	}
	return rates, nil
}
