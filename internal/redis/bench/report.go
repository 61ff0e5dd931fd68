package bench

import (
	"fmt"
	"strings"
	"time"

	"devctl/internal/base/lists"
)

// Command is what a measurement sends.
type Command string

// The commands.
const (
	Set Command = "SET"
	Get Command = "GET"
)

// Report is the result of a benchmark.
type Report struct {
	Target    string    `json:"target"`
	Primaries int       `json:"primaries"`
	TLS       bool      `json:"tls"`
	Started   time.Time `json:"started"`
	Results   []Result  `json:"results"`
	Skipped   []Size    `json:"skipped,omitempty"` // they do not fit into the free memory
	Problem   string    `json:"problem,omitempty"` // why it has stopped early
}

// Result is the measurement of one command with one size.
type Result struct {
	Command   Command `json:"command"`
	Size      Size    `json:"size"`
	Clients   int     `json:"clients"`
	Requests  int     `json:"requests"`
	Errors    int     `json:"errors"` // of these
	Seconds   float64 `json:"seconds"`
	Rate      float64 `json:"requestsPerSecond"` // without the errors
	Bandwidth float64 `json:"bytesPerSecond"`    // of the values
	Latency   Latency `json:"latencyMs"`

	start   time.Time
	batches []batch
}

// Latency has the percentiles of the time from a request to the end of its reply, in milliseconds.
type Latency struct {
	P50  float64 `json:"p50"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

// of returns the results of one command.
func (r Report) of(command Command) []Result {
	return lists.Filter(r.Results, func(result Result) bool { return result.Command == command })
}

// Header names the columns of Rows.
func (Report) Header() []string {
	return []string{"COMMAND", "SIZE", "CLIENTS", "REQUESTS/s", "MiB/s", "P50", "P95", "P99", "P99.9", "MAX", "ERRORS"}
}

// Rows returns the results as text, first those of SET.
func (r Report) Rows() (rows [][]string) {
	ms := func(n float64) string { return fmt.Sprintf("%.2fms", n) }
	for _, m := range append(r.of(Set), r.of(Get)...) {
		rows = append(rows, []string{
			string(m.Command), m.Size.String(), fmt.Sprint(m.Clients), fmt.Sprintf("%.0f", m.Rate), fmt.Sprintf("%.1f", m.Bandwidth/(1<<20)),
			ms(m.Latency.P50), ms(m.Latency.P95), ms(m.Latency.P99), ms(m.Latency.P999), ms(m.Latency.Max), fmt.Sprint(m.Errors),
		})
	}
	return rows
}

// SkippedText says which sizes were skipped, and why.
func (r Report) SkippedText() string {
	sizes := lists.Map(r.Skipped, Size.String)
	return fmt.Sprintf("Skipped %s: %s.", strings.Join(sizes, ", "), ErrNoRoom)
}
