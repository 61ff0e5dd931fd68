package sender

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	collectorlogs "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/protobuf/proto"

	"devctl/internal/base/journald"
)

func TestRestartRepeatsAndSkipsNothing(t *testing.T) {
	l := newLab(t)
	l.print(1, 1500)
	stop := l.start()
	l.expect(numbers(1, 1500)...)
	stop()

	l.print(1501, 1510)
	l.rotate()
	l.start()
	l.print(1511, 1520)
	l.rotate()
	l.print(1521, 1530)

	if state := l.expect(numbers(1, 1530)...); state.Lost != 0 {
		t.Errorf("the state is %+v", state)
	}
}

func TestStopSendsTheLastLines(t *testing.T) {
	l := newLab(t)
	stop := l.start()
	l.expect()

	l.print(1, 10)
	stop()
	l.expect(numbers(1, 10)...)
}

func TestFailuresKeepTheLines(t *testing.T) {
	t.Parallel()
	for name, status := range map[string]int{
		"wrong token": http.StatusUnauthorized,
		"wrong path":  http.StatusBadRequest,
		"tiny limit":  http.StatusRequestEntityTooLarge,
		"rate limit":  http.StatusTooManyRequests,
		"redirect":    http.StatusFound,
		"outage":      http.StatusServiceUnavailable,
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.refuseIf(status, always)
			l.print(1, 20)
			stop := l.start()
			l.awaitState("the sender reports the problem", func(s State) bool {
				return strings.HasSuffix(s.Problem, http.StatusText(status)+": not now") && !s.Waiting.IsZero()
			})
			stop()

			l.respondWith(nil)
			l.start()
			if state := l.expect(numbers(1, 20)...); state.Lost != 0 || !state.Waiting.IsZero() {
				t.Errorf("the state is %+v", state)
			}
		})
	}
}

func TestOneRefusalDropsNothing(t *testing.T) {
	l := newLab(t)
	requests := 0
	l.respondWith(func(w http.ResponseWriter, _ []string) bool {
		requests++
		if requests == 1 {
			http.Error(w, "unsupported path", http.StatusBadRequest)
		}
		return requests > 1
	})
	l.print(1, 20)
	l.start()
	l.expect(numbers(1, 20)...)
}

func TestLargeBatchesAreHalved(t *testing.T) {
	l := newLab(t)
	l.refuseIf(http.StatusRequestEntityTooLarge, func(lines []string) bool { return len(lines) > 30 })
	l.print(1, 200)
	l.start()
	l.expect(numbers(1, 200)...)
}

func TestRefusedLinesLoseOnlyThemselves(t *testing.T) {
	l := newLab(t)
	bad := func(line string) bool { return line == "17" || line == "200" }
	l.refuseIf(http.StatusBadRequest, func(lines []string) bool { return slices.ContainsFunc(lines, bad) })
	l.print(1, 300)
	l.start()

	if state := l.expect(slices.DeleteFunc(numbers(1, 300), bad)...); state.Lost != 2 || state.Gap.Lines != 2 {
		t.Errorf("the state is %+v", state)
	}
}

func TestRefusedLinesAreCounted(t *testing.T) {
	l := newLab(t)
	l.refuseIf(http.StatusBadRequest, func(lines []string) bool { return slices.Contains(lines, "1") })
	l.start()
	l.expect()
	l.write("1", "")
	l.awaitState("the line counts as lost", func(s State) bool {
		return s.Lost == 1 && s.Gap.Lines == 1 && strings.Contains(s.Gap.Reason, "400 Bad Request")
	})

	l.respondWith(func(w http.ResponseWriter, lines []string) bool {
		partly := &collectorlogs.ExportLogsPartialSuccess{RejectedLogRecords: int64(len(lines)), ErrorMessage: "too old"}
		body, _ := proto.Marshal(&collectorlogs.ExportLogsServiceResponse{PartialSuccess: partly})
		_, _ = w.Write(body)
		return false
	})
	l.print(2, 3)
	if state := l.expect(); state.Lost != 3 || state.Gap.Lines != 3 || !strings.HasSuffix(state.Gap.Reason, "too old") {
		t.Errorf("the state is %+v", state)
	}
}

func TestJournalOvertakesTheSender(t *testing.T) {
	l := newLab(t)
	l.print(1, 10)
	stop := l.start()
	last := l.expect(numbers(1, 10)...).Position
	stop()

	l.print(11, 110)
	for _, file := range l.rotate() {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	l.print(111, 120)
	l.start()

	const others = 5 // the marker, and journald's own lines
	gap := l.expect(append(numbers(1, 10), numbers(111, 120)...)...).Gap
	if gap.Lines < 100 || gap.Lines > 100+others || gap.Reason != overtaken || !gap.From.Equal(last.Time) {
		t.Errorf("the gap is %+v", gap)
	}
}

func TestLongAndBinaryLines(t *testing.T) {
	l := newLab(t)
	long := strings.Repeat("€", 200_000)
	l.printLong(long + "\n")
	l.write("\xff\x00\x1b[1mbold\n", "")
	l.print(1, 1)
	l.start()
	want := []string{long, "\uFFFD\x00bold", "1"}
	l.expect(want...)

	t.Log("a receiver with a limit gets parts")
	l.refuseIf(http.StatusBadRequest, func(lines []string) bool {
		return slices.ContainsFunc(lines, func(line string) bool { return len(line) > safeLine })
	})
	l.printLong(long + "\n")
	const part = safeLine / 3 * 3
	want = append(want, long[:part], long[part:2*part], long[2*part:])
	l.expect(want...)

	t.Log("a line without an end arrives too")
	l.printLong(strings.Repeat("a", 8192))
	l.expect(append(want, strings.Repeat("a", 8192))...)
}

func TestPositionStaysBeforeAnUnfinishedLine(t *testing.T) {
	t.Parallel()
	c := newCollector(Journal{}, Position{})
	for _, e := range []journald.Entry{
		parse(t, `"__CURSOR":"b=1;i=1","_PID":"1","CONTAINER_PARTIAL_MESSAGE":"true","MESSAGE":"`+strings.Repeat("a", 8192)+`"`),
		parse(t, `"__CURSOR":"b=1;i=2","_PID":"1","CONTAINER_PARTIAL_MESSAGE":"true","MESSAGE":"`+strings.Repeat("b", 8192)+`"`),
		parse(t, `"__CURSOR":"b=1;i=3","_TRANSPORT":"driver","N_DROPPED":"70","MESSAGE":"Suppressed 70 messages"`),
	} {
		if err := c.add(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}

	if end := c.next.end; end.Cursor != "b=1;i=1" || end.Done || len(c.next.lines) != 1 {
		t.Errorf("the batch has %d lines, and ends at %+v", len(c.next.lines), end)
	}
	if gaps := c.next.gaps; len(gaps) != 1 || gaps[0].Lines != 70 || gaps[0].Reason != rateLimited {
		t.Errorf("its gaps are %+v", gaps)
	}
}

// TestMemoryIsBounded never takes a batch, as a sender whose receiver hangs.
func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	for length, want := range map[int]int{10: maxLines, 64 << 10: maxBytes / (64 << 10)} {
		synctest.Test(t, func(t *testing.T) {
			entries := make(chan journald.Entry, 2*maxLines)
			entry := parse(t, `"__CURSOR":"b=1;i=1","MESSAGE":"`+strings.Repeat("a", length)+`"`)
			for range cap(entries) {
				entries <- entry
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_ = newCollector(Journal{}, Position{}).run(ctx, entries, make(chan batch))

			if read := cap(entries) - len(entries); read != want {
				t.Errorf("it has read %d lines of %d bytes, want %d", read, length, want)
			}
		})
	}
}
