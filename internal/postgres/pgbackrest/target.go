package pgbackrest

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"devctl/internal/backup/wal"
)

// target is the record at which a replay stops: the end of the last transaction up to a time.
//
// PostgreSQL's own recovery_target_time continues up to the next commit. So it also replays later changes that take
// effect without a commit, such as DROP DATABASE and setval.
type target struct {
	lsn       string
	inclusive bool
	// dropped are the OIDs of the databases whose files the log deletes after the target.
	dropped []string
}

func (t target) settings() []string {
	return []string{"--recovery_target_lsn=" + t.lsn, "--recovery_target_inclusive=" + strconv.FormatBool(t.inclusive)}
}

// findTarget reads the segments that may end after r.To.
func (r Replay) findTarget(ctx context.Context, run Runner) (target, error) {
	first := wal.Segment{Timeline: r.Last.Timeline, Number: max(r.Last.Number-1, r.Base.Number+1)}
	records, err := run(ctx, shell(r.dumpScript(first))...)
	if err != nil {
		return target{}, fmt.Errorf("read the log from segment %s: %w", first, err)
	}
	return chooseTarget(records, first, r.To)
}

// dumpScript prints the records of transactions and databases from a segment on. It takes each segment from its latest
// timeline. pg_waldump only reads one timeline, so all files get the names of the last one.
func (r Replay) dumpScript(first wal.Segment) string {
	var script strings.Builder
	for file := first; file.Number <= r.Last.Number; file.Number++ {
		var tries []string
		for from := file; from.Timeline >= max(r.Base.Timeline, 1); from.Timeline-- {
			tries = append(tries, archiveGet(from.String(), workDir+"/"+file.String())+" >&2")
		}
		fmt.Fprintln(&script, strings.Join(tries, " || "))
	}
	end := position(r.Last.Start() + uint64(cmp.Or(r.End, wal.SegmentSize)))
	fmt.Fprintf(&script, "TZ=UTC pg_waldump --rmgr=Transaction --rmgr=Database --end=%s %s %s", end, first, r.Last)
	return script.String()
}

// position returns an offset in the log as PostgreSQL writes it.
func position(offset uint64) string { return fmt.Sprintf("%X/%X", offset>>32, uint32(offset)) }

// These match the lines of pg_waldump, and parts of their descriptions.
var (
	recordLine = regexp.MustCompile(`lsn: ([0-9A-F/]+), prev \S+ desc: (\w+) ?(.*)`)
	recordTime = regexp.MustCompile(`\d{4}-\d\d-\d\d [\d:.]+`)
	droppedOID = regexp.MustCompile(`\d+$`)
)

// chooseTarget finds the target for a time in the records from a segment on. All earlier segments end before the time.
func chooseTarget(records string, first wal.Segment, to time.Time) (target, error) {
	t := target{lsn: position(first.Start())}
	passed := false
	for line := range strings.Lines(records) {
		if strings.HasPrefix(line, "first record is after") { // the segment starts with the rest of a record
			continue
		}
		fields := recordLine.FindStringSubmatch(line)
		if fields == nil {
			return t, fmt.Errorf("unknown record in the log: %.200q", line)
		}
		lsn, action, details := fields[1], fields[2], fields[3]
		switch strings.TrimSuffix(action, "_PREPARED") {
		case "DROP":
			t.dropped = append(t.dropped, droppedOID.FindString(details))
		case "COMMIT", "ABORT":
			at, err := time.Parse(time.DateTime, recordTime.FindString(details))
			if err != nil {
				return t, fmt.Errorf("read the time of the record at %s: %w", lsn, err)
			}
			passed = passed || at.After(to)
			if !passed {
				t = target{lsn: lsn, inclusive: true}
			}
		}
	}
	return t, nil
}

// cancelDrops brings back the databases whose drop was still running at the target. They have all their files, but a
// connection limit of -2 marks them as invalid.
func (t target) cancelDrops(ctx context.Context, run Runner) error {
	if len(t.dropped) == 0 {
		return nil
	}
	const update = "UPDATE pg_database SET datconnlimit = -1 WHERE datconnlimit = -2 AND oid IN (%s)"
	sql := fmt.Sprintf(update, strings.Join(t.dropped, ", "))
	return run.script(ctx, "echo '"+sql+"' | "+singleUser, standalone...)
}
