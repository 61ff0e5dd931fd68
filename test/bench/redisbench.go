package main

import (
	"encoding/json"
	"fmt"
	"strconv"
)

const (
	toolClients = "50"
	toolSeconds = 4 // for each command
)

// toolRates are the requests per second of SET and of GET.
type toolRates [2]float64

// redisBench runs `devctl redis bench` with values of this size.
func (b *bench) redisBench(size int) (toolRates, error) {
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
