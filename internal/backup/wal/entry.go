// Package wal describes the archives of PostgreSQL servers: base backups, and the write-ahead log that follows them. The names of
// the entries say which times can be restored, and which entries a restore needs. So a place for backups only has to add, list and
// read files.
package wal

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Archive is one life of a server's data. Each restore starts a new one, so no entry is ever replaced.
type Archive struct {
	Server string `json:"server"`
	ID     string `json:"id"`
	KeyID  string `json:"keyId"` // of its stack's first key; entries name a later one
}

// Point is a time in an archive.
type Point struct {
	Archive
	Time time.Time `json:"time"`
}

// Kind is what an entry contains.
type Kind string

// A base backup has several pieces. Its entry of the kind Base is written last.
const (
	Changes Kind = "wal"     // one segment of the log
	Tail    Kind = "tail"    // the bytes that a segment has gained while it is not complete
	History Kind = "history" // where a timeline has left its parents, after a failover
	Base    Kind = "base"
	Piece   Kind = "piece"
	Deleted Kind = "deleted" // is empty, and says that a user has deleted the server
)

// Entry is one file of an archive. Its time is that of the end of its segment, or of its tail.
type Entry struct {
	Point
	Kind Kind
	// Segment is the last one that a base backup contains. For History, only the timeline is set.
	Segment Segment
	// Number counts the pieces of a base backup from 0. For Base, it is how many there are.
	Number int
	// From and End are the offsets of a Tail in its segment.
	From, End int
}

// MaxSize is the limit for the content of an entry, in bytes. A segment that cannot be compressed fits.
const MaxSize = SegmentSize + 1<<20

const timeFormat = "20060102T150405.000Z"

var entryName = regexp.MustCompile(`^([a-z0-9][a-z0-9_-]*)_([0-9A-Za-z.]+)_([0-9a-f]+)_([0-9T.]+Z)_([0-9A-F]{24})\.(wal|tail|history|base|piece|deleted)\.([0-9]{1,9})(?:-([0-9]{1,9}))?$`)

// Name returns the name of the entry's file. It starts with Prefix.
func (e Entry) Name() string {
	name := fmt.Sprintf("%s%s_%s_%s_%s.%s", Prefix(e.Server), e.ID, e.KeyID, e.Time.UTC().Format(timeFormat), e.Segment, e.Kind)
	if e.Kind == Tail {
		return fmt.Sprintf("%s.%d-%d", name, e.From, e.End)
	}
	return fmt.Sprintf("%s.%d", name, e.Number)
}

// Prefix returns how the names of a server's entries start. Without a server, it returns "".
func Prefix(server string) string {
	if server == "" {
		return ""
	}
	return server + "_"
}

// Parse returns the entry with this name.
func Parse(name string) (e Entry, valid bool) {
	part := entryName.FindStringSubmatch(name)
	if part == nil {
		return e, false
	}
	e.Archive, e.Kind = Archive{Server: part[1], ID: part[2], KeyID: part[3]}, Kind(part[6])
	e.Time, _ = time.Parse(timeFormat, part[4])
	e.Segment, _ = ParseSegment(part[5])
	if e.Kind == Tail {
		e.From, _ = strconv.Atoi(part[7])
		e.End, _ = strconv.Atoi(part[8])
		return e, e.From < e.End && e.End < SegmentSize && e.Name() == name
	}
	e.Number, _ = strconv.Atoi(part[7])
	return e, e.Name() == name // this also finds what the parsers have refused
}

// Select returns the entries of a server among the names of files, or those of all servers for "".
func Select(names []string, server string) (out []Entry) {
	for _, name := range names {
		if e, valid := Parse(name); valid && (server == "" || e.Server == server) {
			out = append(out, e)
		}
	}
	return out
}

// Segment is one file of the log. Each failover starts a new timeline, which continues the numbers.
type Segment struct {
	Timeline uint32
	Number   uint64
}

// SegmentSize is PostgreSQL's default, in bytes.
const SegmentSize = 16 << 20

// perLog is how many segments share the middle part of their names.
const perLog = 1 << 32 / SegmentSize

// String returns the name that PostgreSQL gives the segment.
func (s Segment) String() string {
	return fmt.Sprintf("%08X%08X%08X", s.Timeline, s.Number/perLog, s.Number%perLog)
}

// Start returns the position of its first byte in the log.
func (s Segment) Start() uint64 { return s.Number * SegmentSize }

// ParseSegment returns the segment with this name.
func ParseSegment(name string) (s Segment, valid bool) {
	var high, low uint64
	_, _ = fmt.Sscanf(name, "%8X%8X%8X", &s.Timeline, &high, &low) // the comparison finds errors
	s.Number = high*perLog + low
	return s, s.String() == name
}

// ParseFile describes a file that PostgreSQL archives. It reports false for those that no restore needs.
func ParseFile(name string) (k Kind, s Segment, needed bool) {
	if timeline, is := strings.CutSuffix(name, ".history"); is {
		s, needed = ParseSegment(timeline + strings.Repeat("0", 16))
		return History, s, needed
	}
	s, needed = ParseSegment(name)
	return Changes, s, needed
}

// byArchive sorts entries into their archives, each by time.
func byArchive(all []Entry) map[Archive][]Entry {
	out := map[Archive][]Entry{}
	for _, e := range all {
		out[e.Archive] = append(out[e.Archive], e)
	}
	for _, entries := range out {
		slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Number, b.Number)) })
	}
	return out
}
