package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// WriteGIRS writes the four files of GIRS' client with this number into a folder.
func (r Report) WriteGIRS(dir string, client int) error {
	for _, command := range []Command{Set, Get} {
		batches := [][5]float64{}
		summaries := [][5]string{}
		for _, result := range r.of(command) {
			batches = append(batches, result.girsBatches()...)
			summaries = append(summaries, result.girsSummary())
		}
		name := fmt.Sprintf("%s-client%d.txt", strings.ToLower(string(command)), client)
		err := errors.Join(writeRows(filepath.Join(dir, "results-raw-"+name), batches), writeRows(filepath.Join(dir, "results-"+name), summaries))
		if err != nil {
			return err
		}
	}
	return nil
}

func (r Result) girsBatches() (rows [][5]float64) {
	unix := func(since time.Duration) float64 { return float64(r.start.Add(since).UnixMicro()) / 1e6 }
	for _, b := range r.batches {
		rows = append(rows, [5]float64{float64(b.soFar), float64(r.Size), float64(b.errors), unix(b.begun), unix(b.ended)})
	}
	return rows
}

// girsSummary keeps GIRS' words. Its "bits" are bytes, and its "latency" is the time of a whole batch.
func (r Result) girsSummary() [5]string {
	return [5]string{
		fmt.Sprintf("NUM OF BITS = %d", r.Size),
		"ERROR PERCENTAGE = " + decimal(100*float64(r.Errors)/float64(r.Requests)) + "%",
		"IOPS = " + decimal(r.Rate),
		"LATENCY = " + decimal(r.Seconds*batchSize/float64(r.Requests)),
		"BANDWIDTH = " + decimal(r.Bandwidth),
	}
}

// decimal formats a number with a point, as Python does.
func decimal(n float64) string {
	text := strconv.FormatFloat(n, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return text
}

func writeRows[T float64 | string](path string, rows [][5]T) error {
	text, err := json.MarshalIndent(rows, "", "    ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
