package bench

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/test/browser"
	"devctl/test/size"
)

func TestParseSize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Size{
		"1": 1, "100B": 100, "4KiB": 4096, "8MiB": MaxSize,
		"": 0, "0": 0, "-1": 0, "KiB": 0, "4KB": 0, "1.5MiB": 0, "8193KiB": 0, "17592186044417MiB": 0,
	} {
		if got, err := ParseSize(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %d, want %d: %v", text, got, want, err)
		}
	}
}

func TestPercentiles(t *testing.T) {
	t.Parallel()
	seen := newTally(time.Time{})
	seen.add(0, time.Minute, true)
	if got := seen.result(Set, 1, 1).Latency; got != (Latency{}) {
		t.Errorf("without a success: %+v", got)
	}
	for n := range time.Duration(999) {
		seen.add(0, (n+1)*time.Millisecond, false)
	}
	seen.add(0, 5*time.Second, false)
	if diff := cmp.Diff(Latency{500, 950, 990, 999, 5000}, seen.result(Set, 1, 1).Latency, cmpopts.EquateApprox(0.011, 0)); diff != "" {
		t.Error(diff)
	}
}

func TestGIRSFiles(t *testing.T) {
	t.Parallel()
	result := func(command Command, size Size, requests, failed time.Duration) Result {
		seen := newTally(time.Unix(1800000000, 0))
		for n := range requests {
			seen.add(n*time.Millisecond, (n+1)*time.Millisecond, n >= requests-failed)
		}
		return seen.result(command, size, 1)
	}
	dir := t.TempDir()
	report := Report{Results: []Result{result(Set, 128, 1500, 0), result(Get, 128, 1000, 0), result(Set, MaxSize, 250, 5)}}
	if err := report.WriteGIRS(dir, 2); err != nil {
		t.Fatal(err)
	}
	const small = `["NUM OF BITS = 128", "ERROR PERCENTAGE = 0.0%", "IOPS = 1000.0", "LATENCY = 1.0", "BANDWIDTH = 128000.0"]`
	const large = `["NUM OF BITS = 8388608", "ERROR PERCENTAGE = 2.0%", "IOPS = 980.0", "LATENCY = 1.0", "BANDWIDTH = 8220835840.0"]`
	const first = `[1000, 128, 0, 1800000000, 1800000001]`
	for name, rows := range map[string]string{
		"results-set-client2.txt":     small + "," + large,
		"results-get-client2.txt":     small,
		"results-raw-set-client2.txt": first + `, [1500, 128, 0, 1800000001, 1800000001.5], [250, 8388608, 5, 1800000000, 1800000000.25]`,
		"results-raw-get-client2.txt": first,
	} {
		var want bytes.Buffer
		if err := json.Indent(&want, []byte("["+rows+"]"), "", "    "); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(dir, name))
		if diff := cmp.Diff(want.String(), string(got)); diff != "" {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

// TestHTML also fails if the page tries to load anything, because its policy forbids that.
func TestHTML(t *testing.T) {
	t.Parallel()
	size.Long(t, "it starts Chromium")
	whole := run(t, start(t, "--maxmemory", "32mb").bench(DefaultSizes()...))
	stopped := whole
	stopped.Results, stopped.Problem = whole.Results[:1], "</script><b>text</b>"
	chromium := browser.Start(t, "127.0.0.1")
	for _, tc := range []struct {
		name   string
		report Report
		width  int
		want   string
	}{
		{"report", whole, 1200, "Skipped 8MiB"},
		{"phone", whole, 380, "4MiB"},
		{"stopped", stopped, 1200, "stopped early: " + stopped.Problem},
	} {
		path := filepath.Join(t.TempDir(), "report.html")
		if err := tc.report.WriteHTML(path); err != nil {
			t.Fatal(err)
		}
		tab := chromium.Open(t, "file://"+path, tc.width)
		tab.Shows("Benchmark of Redis server cache", "128B", tc.want)
		if plots := tab.Eval(`document.querySelectorAll("canvas").length`); plots != 4.0 {
			t.Errorf("%s has %v plots", tc.name, plots)
		}
		tab.Picture(tc.name)
	}
}
