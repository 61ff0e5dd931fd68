package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/bytesize"
	"devctl/internal/ops"
)

// BackupText says how old the latest backup is.
func BackupText(st api.Status, now time.Time) string {
	b, text := st.Backups, "none yet"
	archived := func(s api.PostgresServer) bool { return !s.Deleted && !st.BackupsOfPostgres(s.Name).Off }
	if slices.ContainsFunc(st.Postgres, archived) { // its archive starts with the server, and the schedule hours later
		text = "only PostgreSQL's archive so far"
	}
	if last := b.Last; last != nil {
		contents := Contents(last.Keys, last.Volumes, last.Postgres) + ", " + bytesize.Rounded(last.Size)
		if last.Missing > 0 {
			contents += ", lacks " + ops.Count(last.Missing, "part", "parts")
		}
		text = fmt.Sprintf("%s ago (%s)", Age(now.Sub(last.Time)), contents)
		if b.Moved {
			text = fmt.Sprintf("none in the new place (the last one is in %s)", last.Place)
		}
	}
	return text
}

// OperationText says how far an operation is, and how it ends.
func OperationText(o api.Operation, now time.Time) string {
	text := strings.TrimPrefix(o.String(), "the ")
	if !o.Begun.IsZero() {
		text += ", for " + Age(now.Sub(o.Begun))
	}
	text += ": " + o.Step
	if o.Next != "" {
		text += "; " + o.Next
	}
	return text
}

// Contents says what a backup has: "3 Redis keys and 1 volume".
func Contents(keys int64, volumes, postgres int) string {
	var parts []string
	if keys > 0 || volumes+postgres == 0 {
		parts = append(parts, backedUpKeys(keys))
	}
	if volumes > 0 {
		parts = append(parts, ops.Count(volumes, "volume", "volumes"))
	}
	if postgres > 0 {
		parts = append(parts, ops.Count(postgres, "PostgreSQL server", "PostgreSQL servers"))
	}
	return strings.Replace(strings.Join(parts, " and "), " and ", ", ", max(len(parts)-2, 0))
}
