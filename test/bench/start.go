package main

import (
	"fmt"
	"time"
)

// maxStart is how long `stack start` may take, as a multiple of `up`.
const maxStart = 1

// startAgainstUp measures how fast a stopped stack is back.
func (b *bench) startAgainstUp() (section, error) {
	s := section{
		title: "`devctl stack start` against `devctl up`",
		text: fmt.Sprintf("The time until a stopped stack of %d nodes is healthy, and the time to create it from existing images. %d turns.",
			shipped.nodes(), upTurns),
		head: []string{"stack stop", "stack start", "up", "ratio", "bound", ""},
	}
	if err := b.fromNothing(); err != nil {
		return s, err
	}
	commands := [][]string{{"up", "--yes"}, {"stack", "stop"}, {"stack", "start"}}
	times := make([][]time.Duration, len(commands))
	for range upTurns {
		for i, command := range commands {
			begun := time.Now()
			if _, err := b.devctl(command...); err != nil {
				return s, err
			}
			times[i] = append(times[i], time.Since(begun))
		}
		if err := b.destroy(); err != nil {
			return s, err
		}
	}
	up, stop, start := times[0], times[1], times[2]
	each := ratios(start, up)
	row := []string{seconds(median(stop)), seconds(median(start)), seconds(median(up)), spread(each)}
	s.rows = [][]string{append(row, atMost(median(each), maxStart)...)}
	return s, nil
}
