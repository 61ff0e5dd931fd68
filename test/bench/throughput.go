package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

const (
	// Contenders take turns until the ratio is accurate enough. That depends on how much the turns differ, and never on
	// their result.
	minTurns = 6
	maxError = 0.02 // standard error of the ratio
	minRate  = 0.95

	minimalPort = 7011
	minimalName = "bench-haproxy"
)

func maxTurns() int { return minTurns * runs }

// loads are all loads on Redis to measure. One command is enough, because the proxy only passes bytes on.
var loads = []load{{"SET", 1, 1}, {"SET", 1, 16}, {"SET", 50, 1}, {"SET", 50, 16}}

var throughputHead = []string{"clients", "compared with", "command", "clients at once", "pipeline", "turns", "ours", "p99", "theirs", "p99", "ratio", "bound", ""}

// throughput measures what clients get through the virtual IP and the load balancer.
func (b *bench) throughput() (section, error) {
	s := section{
		title: "Throughput and latency",
		text: fmt.Sprintf("Commands per second, and the 99th percentile of a round trip. A pipeline of 16 commands is one round trip. Values have %d bytes.\n"+
			"\n"+
			"Plain clients use our HAProxy, or a minimal hand-written one with the same image on the same node.\n"+
			"Cluster-aware clients send their commands straight to the primaries, so they are not measured.\n"+
			"\n"+
			"A turn takes %s, after a warm-up of %s. The ratio is that of all commands, with its standard error. There are at least %d turns,\n"+
			"and more until the standard error is at most %.3g, up to %d.", valueSize, loadTime, warmTime, minTurns, maxError, maxTurns()),
		head: throughputHead,
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	st, err := b.status()
	if err != nil {
		return s, err
	}
	a, err := b.access()
	if err != nil {
		return s, err
	}
	var primaries []string
	for _, shard := range st.Redis.Shards {
		primaries = append(primaries, shard.Primary.Address)
	}
	if err := b.startMinimal(st.Endpoint.Holder, primaries); err != nil {
		return s, err
	}
	plain := func(address string) func(load) (rate, error) {
		return func(l load) (rate, error) { return l.plain(b.ctx, a, address) }
	}
	minimal := fmt.Sprintf("%s:%d", a.Address, minimalPort)
	answers := func() bool {
		_, err := loads[0].plain(b.ctx, a, minimal)
		return err == nil
	}
	if err := b.until("the minimal HAProxy answers", answers); err != nil {
		return s, err
	}
	for _, l := range loads {
		row, err := contest("plain", l, minRate, plain(a.endpoint()), minimalHAProxy(plain(minimal)))
		if err != nil {
			return s, err
		}
		s.rows = append(s.rows, row)
	}
	return s, b.stopMinimal(st.Endpoint.Holder)
}

// rival is a proxy with which ours is compared.
type rival struct {
	name    string
	measure func(load) (rate, error)
}

func minimalHAProxy(measure func(load) (rate, error)) rival { return rival{"minimal HAProxy", measure} }

// contest lets our proxy and another one take turns, and returns their row. least bounds the ratio.
func contest(clients string, l load, least float64, ours func(load) (rate, error), theirs rival) ([]string, error) {
	progress("%s clients: %s, %d at a time, pipeline %d", clients, l.op, l.clients, l.pipeline)
	ourRates, theirRates, err := takeTurns(func() (rate, error) { return ours(l) }, func() (rate, error) { return theirs.measure(l) })
	if err != nil {
		return nil, err
	}

	our, p99 := split(ourRates)
	their, theirP99 := split(theirRates)
	ratio, deviation := quotient(our, their)
	row := []string{
		clients, theirs.name, l.op, strconv.Itoa(l.clients), strconv.Itoa(l.pipeline), strconv.Itoa(len(our)),
		fmt.Sprintf("%.0f/s", mean(our)), milliseconds(median(p99)),
		fmt.Sprintf("%.0f/s", mean(their)), milliseconds(median(theirP99)),
		fmt.Sprintf("%.2f ± %.2f", ratio, deviation),
	}
	return append(row, atLeast(ratio, least)...), nil
}

// takeTurns measures two contenders until their ratio is known.
func takeTurns(first, second func() (rate, error)) (ofFirst, ofSecond []rate, err error) {
	contenders := [2]func() (rate, error){first, second}
	var measured [2][]rate
	for turn := range maxTurns() {
		if turn >= minTurns && known(measured[0], measured[1]) {
			break
		}
		for _, i := range rand.Perm(len(contenders)) { // in random order, so that neither always goes first
			one, err := contenders[i]()
			if err != nil {
				return nil, nil, err
			}
			measured[i] = append(measured[i], one)
		}
	}
	return measured[0], measured[1], nil
}

// known reports whether there were enough turns to compare two rates.
func known(ours, theirs []rate) bool {
	our, _ := split(ours)
	their, _ := split(theirs)
	_, deviation := quotient(our, their)
	return deviation <= maxError
}

// quotient returns the ratio of the sums of two rates that were measured in turns, and its standard error.
func quotient(a, b []float64) (ratio, deviation float64) {
	ratio = mean(a) / mean(b)
	var squares float64
	for i := range a {
		residual := a[i] - ratio*b[i]
		squares += residual * residual
	}
	n := float64(len(a))
	return ratio, math.Sqrt(squares/(n*(n-1))) / mean(b)
}

func split(rates []rate) (perSecond []float64, p99 []time.Duration) {
	for _, r := range rates {
		perSecond, p99 = append(perSecond, r.perSecond), append(p99, r.p99)
	}
	return perSecond, p99
}

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%.2f ms", float64(d.Microseconds())/1000)
}

// minimalConfig is what a user would write who knows the addresses of the primaries.
const minimalConfig = `defaults
    mode tcp
    timeout connect 1s
    timeout client 1h
    timeout server 1h

listen redis
    bind :%d
    balance roundrobin
`

// startMinimal starts another HAProxy on the node that holds the address, in the same way as ours.
func (b *bench) startMinimal(node string, primaries []string) error {
	config := fmt.Sprintf(minimalConfig, minimalPort)
	for i, address := range primaries {
		config += fmt.Sprintf("    server primary%d %s check\n", i+1, address)
	}
	return b.startHAProxy(node, config)
}

// startHAProxy starts it with a configuration, and more options for podman.
func (b *bench) startHAProxy(node, config string, options ...string) error {
	_, err := b.onNode(node, fmt.Sprintf(`set -e
. /run/devctl/platform.env
printf %%s '%s' >/run/%[2]s.cfg
podman run --detach --rm --replace --name %[2]s --cgroups "$PODMAN_CGROUPS" --network host --ulimit host --log-driver none \
	--volume /run/%[2]s.cfg:/haproxy.cfg:ro %[4]s %[3]s -f /haproxy.cfg`, config, minimalName, b.images.Deployed().HAProxy, strings.Join(options, " ")))
	return err
}

func (b *bench) stopMinimal(node string) error {
	_, err := b.onNode(node, "podman stop --time 1 "+minimalName)
	return err
}
