package wal

import (
	"cmp"
	"slices"
	"time"

	"devctl/api"
)

// index finds the entries of one archive.
type index struct {
	bases     []Entry // complete ones, by time
	pieces    map[int64][]Entry
	segments  map[uint64][]Entry // by their number, one for each timeline
	histories map[uint32]Entry
	// tails follow each other from the start of a segment that is not complete. The first one is also in segments.
	tails map[Segment][]Entry
}

// indexOf needs entries that are sorted by time.
func indexOf(entries []Entry) index {
	x := index{pieces: map[int64][]Entry{}, segments: map[uint64][]Entry{}, histories: map[uint32]Entry{}}
	tails := map[Segment][]Entry{}
	for _, e := range entries {
		switch same := x.segments[e.Segment.Number]; e.Kind {
		case Base:
			x.bases = append(x.bases, e)
		case Piece:
			x.pieces[e.Time.UnixMilli()] = append(x.pieces[e.Time.UnixMilli()], e)
		case History:
			x.histories[e.Segment.Timeline] = e
		case Tail:
			tails[e.Segment] = append(tails[e.Segment], e)
		case Changes:
			if !slices.ContainsFunc(same, func(other Entry) bool { return other.Segment == e.Segment }) { // two copies may archive it
				x.segments[e.Segment.Number] = append(same, e)
			}
		}
	}
	x.bases = slices.DeleteFunc(x.bases, func(b Entry) bool { return len(x.pieces[b.Time.UnixMilli()]) != b.Number })

	x.tails = map[Segment][]Entry{}
	for segment, all := range tails {
		complete := slices.ContainsFunc(x.segments[segment.Number], func(e Entry) bool { return e.Segment == segment })
		if joined := join(all); !complete && len(joined) > 0 {
			x.tails[segment] = joined
			x.segments[segment.Number] = append(x.segments[segment.Number], joined[0])
		}
	}
	return x
}

// join returns the tails that lead from the start of their segment to the latest time. They must be sorted by time.
func join(tails []Entry) (joined []Entry) {
	type link struct {
		Entry
		before *link
	}
	var last *link
	endsAt := map[int]*link{}
	for _, e := range tails {
		if before := endsAt[e.From]; before != nil || e.From == 0 {
			last = &link{e, before}
			endsAt[e.End] = last
		}
	}

	for ; last != nil; last = last.before {
		joined = append(joined, last.Entry)
	}
	slices.Reverse(joined)
	return joined
}

// next returns the entry that follows e. It prefers the latest timeline, because a former primary may have written more.
func (x index) next(e Entry) (next Entry, found bool) {
	if e.Kind == Tail {
		tails := x.tails[e.Segment]
		at, found := slices.BinarySearchFunc(tails, e.End, func(t Entry, offset int) int { return cmp.Compare(t.From, offset) })
		if !found {
			return Entry{}, false
		}
		return tails[at], true
	}

	for _, s := range x.segments[e.Segment.Number+1] {
		_, known := x.histories[s.Segment.Timeline]
		if line := s.Segment.Timeline; (line == e.Segment.Timeline || line > e.Segment.Timeline && known) && line > next.Segment.Timeline {
			next, found = s, true
		}
	}
	return next, found
}

// end returns the last entry that follows a base backup without a gap.
func (x index) end(base Entry) Entry {
	for {
		next, found := x.next(base)
		if !found {
			return base
		}
		base = next
	}
}

// Ranges returns the times that can be restored, oldest first.
func Ranges(all []Entry) (out []api.PostgresRange) {
	for archive, entries := range byArchive(all) {
		x, until := indexOf(entries), time.Time{}
		for _, base := range x.bases {
			if base.Time.After(until) {
				until = x.end(base).Time
				out = append(out, api.PostgresRange{Server: archive.Server, Archive: archive.ID, KeyID: archive.KeyID, From: base.Time, Until: until})
			}
		}
	}
	slices.SortFunc(out, func(a, b api.PostgresRange) int {
		return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.Server, b.Server), cmp.Compare(a.Archive, b.Archive))
	})
	return out
}

// End returns the last point of a range.
func End(r api.PostgresRange) Point {
	return Point{Archive{Server: r.Server, ID: r.Archive, KeyID: r.KeyID}, r.Until}
}

// Head is the part of an archive from its latest base backup on. It is zero without one.
type Head struct {
	Base   time.Time
	Newest Entry // the last one that follows without a gap
	Broken bool  // the log continues after a gap
}

// HeadOf returns the head of an archive.
func HeadOf(all []Entry, of Archive) Head {
	entries := byArchive(all)[of]
	x := indexOf(entries)
	if len(x.bases) == 0 {
		return Head{}
	}
	base := x.bases[len(x.bases)-1]
	end := x.end(base)
	broken := slices.ContainsFunc(entries, func(e Entry) bool {
		later := e.Segment.Number > end.Segment.Number && e.Segment.Timeline >= end.Segment.Timeline
		forked := e.Segment.Number <= base.Segment.Number && e.Segment.Timeline > base.Segment.Timeline // a replica that lagged took over
		return (e.Kind == Changes || e.Kind == Tail) && (later || forked)
	})
	return Head{Base: base.Time, Newest: end, Broken: broken}
}

// Plan is what a restore reads.
type Plan struct {
	Base   Entry
	Pieces []Entry
	Log    []Entry // segments, tails and histories
	// Last is the last segment or tail that PostgreSQL may need. It is Base if there is none.
	Last Entry
}

// Entries returns all entries of the plan.
func (p Plan) Entries() []Entry { return slices.Concat(p.Pieces, []Entry{p.Base}, p.Log) }

// PlanFor returns the shortest way to a point. It reports false if there is none.
func PlanFor(all []Entry, to Point) (Plan, bool) {
	return indexOf(byArchive(all)[to.Archive]).plan(to.Time)
}

func (x index) plan(to time.Time) (Plan, bool) {
	for _, base := range slices.Backward(x.bases) {
		if base.Time.After(to) {
			continue
		}
		p := Plan{Base: base, Pieces: x.pieces[base.Time.UnixMilli()], Last: base}
		// It takes one entry more than the times ask for, because a commit gets its time before it is written.
		for enough := base.Time.Equal(to); !enough; {
			next, found := x.next(p.Last)
			if !found {
				break
			}
			if next.Segment.Timeline != p.Last.Segment.Timeline {
				p.Log = append(p.Log, x.histories[next.Segment.Timeline])
			}
			p.Log = append(p.Log, x.filesOf(next)...)
			enough, p.Last = !p.Last.Time.Before(to), next
		}
		if !p.Last.Time.Before(to) {
			return p, true
		}
	}
	return Plan{}, false
}

// filesOf returns what a restore reads for an entry of the log. The histories decide among the timelines of a segment.
func (x index) filesOf(e Entry) []Entry {
	if e.Kind == Tail {
		return []Entry{e}
	}
	return slices.DeleteFunc(slices.Clone(x.segments[e.Segment.Number]), func(other Entry) bool { return other.Kind == Tail })
}

// Expired returns the entries that no restore needs, if all times since the horizon and the given points have to stay. The last
// base backup of an archive stays with its log, until the server has had a newer archive since the horizon. One with another key
// does not count: it may belong to an empty server in a new stack.
func Expired(all []Entry, points []Point, horizon time.Time) (out []Entry) {
	archives, indexes := byArchive(all), map[Archive]index{}
	for archive, entries := range archives {
		indexes[archive] = indexOf(entries)
	}
	needed := map[string]bool{}
	for _, point := range points {
		if p, found := indexes[point.Archive].plan(point.Time); found {
			for _, e := range p.Entries() {
				needed[e.Name()] = true
			}
		}
	}
	for archive, entries := range archives {
		from, last := indexes[archive].baseAt(horizon), entries[len(entries)-1].Time
		for other, x := range indexes {
			if last.Before(horizon) && other.Server == archive.Server && other.KeyID == archive.KeyID && x.baseAt(horizon).After(last) {
				from = time.Time{}
			}
		}
		for _, e := range entries {
			if e.Time.Before(cmp.Or(from, horizon)) && !needed[e.Name()] {
				out = append(out, e)
			}
		}
	}
	return out
}

// baseAt returns the time of the last base backup that is not newer than t, or the zero time.
func (x index) baseAt(t time.Time) (taken time.Time) {
	for _, base := range x.bases {
		if !base.Time.After(t) {
			taken = base.Time
		}
	}
	return taken
}
