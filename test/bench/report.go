package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"devctl/internal/base/version"
)

// section is the report on one part.
type section struct {
	title string
	text  string // what was measured, and how
	head  []string
	rows  [][]string
}

func (s section) markdown() string {
	const format = heading + "%s\n\n%s\n\n%s\nMeasured with devctl %s.\n"
	return fmt.Sprintf(format, s.title, s.text, table(s.head, s.rows), version.Version)
}

// atMost returns two cells: the bound of a figure, and whether it is met. So does atLeast.
func atMost(value, limit float64) []string {
	return bounded(fmt.Sprintf("at most %.3g", limit), value <= limit)
}

func atLeast(value, limit float64) []string {
	return bounded(fmt.Sprintf("at least %.3g", limit), value >= limit)
}

func bounded(bound string, met bool) []string {
	if met {
		return []string{bound, "met"}
	}
	return []string{bound, "**not met**"}
}

// unbounded returns the cells of a figure that has no bound.
func unbounded() []string { return []string{"none", ""} }

// method returns the section on where and how the numbers are measured.
func (b *bench) method() (string, error) {
	out, err := b.command("docker", "info", "--format", "{{json .}}")
	if err != nil {
		return "", err
	}
	var info struct {
		NCPU                                                                 int
		MemTotal                                                             uint64
		ServerVersion, KernelVersion, OperatingSystem, CgroupVersion, Driver string
	}
	if err := json.Unmarshal([]byte(out), &info); err != nil {
		return "", fmt.Errorf("parse the output of docker info: %w", err)
	}
	idle, err := idlePercent()
	if err != nil {
		return "", err
	}
	kernel, _, _ := strings.Cut(info.KernelVersion, "-") // the rest says who built it
	return fmt.Sprintf(heading+`Method

`+"`make bench`"+` generates this page: do not edit it. It needs a machine that does nothing else, and only measures the main sections.
`+"`PARTS='servers fleet'`"+` chooses others, and `+"`PARTS=all`"+` takes hours. Sections may come from
processors of different speeds, so only compare times within a section.

The machine has %d processors, %.0f GiB of memory, %s, kernel %s, Docker %s (%s, cgroup v%s). Its processors were %.0f %% idle at the start.

The nodes, the clients and everything that devctl is compared with run on this one machine. Ratios are therefore meaningful elsewhere,
but times and rates are not. devctl and its competitor take turns in alternating order. Unless noted otherwise, a ratio is the median
of the ratios of all turns, with the smallest and the largest in brackets.
`, info.NCPU, float64(info.MemTotal)/(1<<30), info.OperatingSystem, kernel, info.ServerVersion, info.Driver, info.CgroupVersion,
		idle), nil
}

// idlePercent watches the processors for a moment. The load average would still count the build before the benchmarks.
func idlePercent() (float64, error) {
	const moment = 2 * time.Second
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	before, err := proc.Stat()
	if err != nil {
		return 0, err
	}
	time.Sleep(moment)
	after, err := proc.Stat()
	if err != nil {
		return 0, err
	}
	idle := after.CPUTotal.Idle - before.CPUTotal.Idle
	return 100 * idle / moment.Seconds() / float64(len(after.CPU)), nil
}

// turns lets contenders take turns, forwards and backwards. So if the machine becomes slower or faster, this is fair to
// all of them. It returns the results of each contender, by turn.
func turns[T any](n int, contenders ...func() (T, error)) ([][]T, error) {
	all := make([][]T, len(contenders))
	for turn := range n {
		for i := range contenders {
			if turn%2 == 1 {
				i = len(contenders) - 1 - i
			}
			measured, err := contenders[i]()
			if err != nil {
				return nil, err
			}
			all[i] = append(all[i], measured)
		}
	}
	return all, nil
}

// timed returns a contender that measures how long work takes.
func timed(work func() error) func() (time.Duration, error) {
	return func() (time.Duration, error) {
		start := time.Now()
		err := work()
		return time.Since(start), err
	}
}

// ratios returns the ratios of a to b, by turn.
func ratios[T time.Duration | float64](a, b []T) []float64 {
	all := make([]float64, len(a))
	for i := range a {
		all[i] = float64(a[i]) / float64(b[i])
	}
	return all
}

// median returns the middle value. If there are two, it returns the upper one.
func median[T time.Duration | float64](values []T) T {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[len(sorted)/2]
}

func mean(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// spread formats the median of ratios for the report, with the smallest and the largest.
func spread(ratios []float64) string {
	return fmt.Sprintf("%.2f (%.2f–%.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios))
}

// seconds formats a time for the report.
func seconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
