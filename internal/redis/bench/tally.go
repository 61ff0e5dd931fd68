package bench

import (
	"math"
	"sync"
	"time"
)

const (
	batchSize = 1000 // requests, as in GIRS' files
	// Each bucket of latencies is 1 % wider than the one before. The last one starts at about three hours.
	bucketWidth = 0.01
	buckets     = 3000
)

// batch is a number of requests that have ended one after the other.
type batch struct {
	soFar, errors int           // requests of this and all earlier batches; failed ones of this one
	begun, ended  time.Duration // since the start of the measurement
}

// tally counts the requests of one measurement.
type tally struct {
	start time.Time

	mu        sync.Mutex
	batches   []batch
	errors    int
	latencies [buckets]int // of the successful requests
	longest   time.Duration
}

func newTally(start time.Time) *tally { return &tally{start: start, batches: []batch{{}}} }

func (t *tally) last() *batch { return &t.batches[len(t.batches)-1] }

// add counts a request. Its times are since the start.
func (t *tally) add(begun, ended time.Duration, failed bool) {
	took := max(ended-begun, 1)
	bucket := min(int(math.Log(float64(took))/bucketWidth), buckets-1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if full := t.last(); full.soFar == batchSize*len(t.batches) {
		t.batches = append(t.batches, batch{soFar: full.soFar, begun: full.ended, ended: full.ended})
	}
	b := t.last()
	b.soFar++
	b.ended = max(b.ended, ended)
	if failed {
		b.errors++
		t.errors++
		return
	}
	t.latencies[bucket]++
	t.longest = max(t.longest, took)
}

// percentile returns the milliseconds within which this many of 1000 successful requests have ended.
func (t *tally) percentile(perMille int) float64 {
	left := ((t.last().soFar-t.errors)*perMille + 999) / 1000
	bucket := 0
	for ; left > 0; bucket++ {
		left -= t.latencies[bucket]
	}
	limit := min(time.Duration(math.Exp(float64(bucket)*bucketWidth)), t.longest)
	return float64(limit.Microseconds()) / 1000
}

// result may be called when all requests have ended.
func (t *tally) result(command Command, size Size, clients int) Result {
	requests := t.last().soFar
	seconds := max(t.last().ended, 1).Seconds()
	rate := float64(requests-t.errors) / seconds
	return Result{
		Command: command, Size: size, Clients: clients, Requests: requests, Errors: t.errors, Seconds: seconds,
		Rate: rate, Bandwidth: rate * float64(size), start: t.start, batches: t.batches,
		Latency: Latency{
			P50: t.percentile(500), P95: t.percentile(950), P99: t.percentile(990), P999: t.percentile(999), Max: t.percentile(1000),
		},
	}
}
