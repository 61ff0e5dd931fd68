// Command bench checks the performance that devctl promises. It measures ratios, times and sizes in one run on one
// machine, and compares each with its bound. `go run ./test/bench PART…` prints those sections of
// docs/reference/benchmarks.md. With -o, as in `make bench`, it replaces them on that page and keeps the others.
//
// It creates its own stack, next to whatever else runs here. It removes the stack afterwards, even if it is
// interrupted.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// part is something that can be measured separately.
type part struct {
	name string
	run  func(*bench) (section, error)
}

// parts are all parts. Those that need a running stack follow each other, so that it is created only once.
var parts = []part{
	{"previews", (*bench).previews},
	{"memory", (*bench).memory},
	{"throughput", (*bench).throughput},
	{"heal", (*bench).heal},
	{"moves", (*bench).moves},
	{"redis-servers", (*bench).servers},
	{"server-failover", (*bench).serversFailover},
	{"sites", (*bench).sites},
	{"valkey", (*bench).engines},
	{"folders", (*bench).folders},
	{"volume-backups", (*bench).volumeBackups},
	{"postgres-failover", (*bench).postgresFailover},
	{"postgres-throughput", (*bench).postgresThroughput},
	{"queries", (*bench).queries},
	{"postgres-backups", (*bench).postgresBackups},
	{"logs", (*bench).logShipping},
	{"idle", (*bench).idle},
	{"peers", (*bench).peers},
	{"everyday", (*bench).everyday},
	{"up", (*bench).up},
	{"servers", (*bench).ownServer},
	{"deploys", (*bench).deploys},
	{"visitors", (*bench).visitors},
	{"fleet", (*bench).fleet},
}

// usualParts run if none is named. They have the figures that users notice most, and are short enough to run often.
var usualParts = []string{"heal", "moves", "redis-servers", "postgres-failover", "idle", "peers", "up", "deploys"}

// runs is how often a part repeats a fault or a new stack. It also limits the turns for a throughput.
var runs = 5

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	work := run
	if len(os.Args) == 4 && os.Args[1] == bareEngine {
		work = func(ctx context.Context) error { return runBareEngine(ctx, os.Args[2], os.Args[3]) }
	}
	if err := work(ctx); err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	file := flag.String("o", "", "also write the report to `FILE`")
	flag.IntVar(&runs, "runs", runs, "repeat each fault and each new stack `N` times")
	flag.Parse()
	if runs < 1 {
		return errors.New("-runs must be at least 1")
	}
	chosen, err := choose(flag.Args())
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "devctl-bench-")
	if err != nil {
		return err
	}
	b := &bench{ctx: ctx, dir: dir}
	defer func() { err = errors.Join(err, b.clean(), os.RemoveAll(dir)) }()
	if err := b.prepare(); err != nil {
		return err
	}

	method, err := b.method()
	if err != nil {
		return err
	}
	fmt.Print(method)

	return b.runParts(chosen, func(s section) error {
		fmt.Print(s.markdown())
		if *file == "" {
			return nil
		}
		return updatePage(*file, method+s.markdown())
	})
}

// runParts reports each section as soon as it is measured. After a part has failed, the next one gets a new stack.
func (b *bench) runParts(chosen []part, report func(section) error) (failed error) {
	took := map[string]time.Duration{}
	defer func() { progress("%s", slowest(took)) }()
	for _, p := range chosen {
		begun := time.Now()
		s, err := p.run(b)
		took[p.name] = time.Since(begun)
		progress("the part %s took %s", p.name, seconds(took[p.name]))
		if err == nil {
			err = report(s)
		} else {
			progress("it has failed: %v", err)
			failed = errors.Join(failed, fmt.Errorf("%s: %w", p.name, err))
			err = errors.Join(b.ctx.Err(), b.spec(), b.clean())
		}
		if err != nil {
			return errors.Join(failed, err)
		}
	}
	return failed
}

// slowest lists the parts by their time, the longest first.
func slowest(took map[string]time.Duration) string {
	var total time.Duration
	var lines strings.Builder
	longerFirst := func(a, b string) int { return cmp.Compare(took[b], took[a]) }
	for _, name := range slices.SortedFunc(maps.Keys(took), longerFirst) {
		total += took[name]
		fmt.Fprintf(&lines, "\n%9s  %s", took[name].Round(time.Second), name)
	}
	return fmt.Sprintf("the parts took %s:%s", total.Round(time.Second), &lines)
}

// choose returns the parts with these names, in the order in which they run. The name "all" stands for every part.
func choose(names []string) ([]part, error) {
	if len(names) == 0 {
		names = usualParts
	}
	known := []string{"all"}
	for _, p := range parts {
		known = append(known, p.name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown part %q, known are %s", name, strings.Join(known, ", "))
		}
	}
	if slices.Contains(names, "all") {
		return parts, nil
	}
	return slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return !slices.Contains(names, p.name) }), nil
}
