package wal_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup/wal"
)

var (
	start = time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)
	first = wal.Archive{Server: "wiki", ID: "1", KeyID: "ab"}
)

func hour(n float64) time.Time { return start.Add(time.Duration(n * float64(time.Hour))) }

var kinds = map[byte]wal.Kind{'w': wal.Changes, 'h': wal.History, 'b': wal.Base, 'p': wal.Piece, 't': wal.Tail}

// entries reads words such as w1.5@3: segment 5 of timeline 1, which ended at 3 o'clock. A base backup needs one piece.
// A tail also has its offsets, as in t1.5@3:0-8.
func entries(of wal.Archive, words string) (out []wal.Entry) {
	for word := range strings.FieldsSeq(words) {
		e, at := wal.Entry{Kind: kinds[word[0]]}, 0.0
		word, offsets, _ := strings.Cut(word, ":")
		_, _ = fmt.Sscanf(offsets, "%d-%d", &e.From, &e.End) // only a tail has them
		if _, err := fmt.Sscanf(word[1:], "%d.%d@%g", &e.Segment.Timeline, &e.Segment.Number, &at); err != nil {
			panic(err)
		}
		if e.Point = (wal.Point{Archive: of, Time: hour(at)}); e.Kind == wal.Base {
			e.Number = 1
		}
		out = append(out, e)
	}
	return out
}

func words(all []wal.Entry) string {
	var out []string
	for _, e := range all {
		out = append(out, fmt.Sprintf("%c%d.%d@%g", e.Kind[0], e.Segment.Timeline, e.Segment.Number, e.Time.Sub(start).Hours()))
	}
	return strings.Join(out, " ")
}

func TestNames(t *testing.T) {
	t.Parallel()
	const name = "my-wiki_20261121T075600.123Z_0a1b2c3d4e5f_20261122T000000.500Z_0000000A00000002000000FF.base.12"
	e, valid := wal.Parse(name)
	if !valid || e.Server != "my-wiki" || e.Kind != wal.Base || e.Number != 12 || e.Segment != (wal.Segment{Timeline: 10, Number: 767}) || e.Name() != name {
		t.Fatalf("got %+v, %v", e, valid)
	}
	for _, bad := range []string{"", "../" + name, name + "\n", strings.Replace(name, "1122", "1322", 1), strings.Replace(name, "00FF", "0100", 1), name[:len(name)-2] + "012"} {
		if _, valid := wal.Parse(bad); valid {
			t.Errorf("%q is valid", bad)
		}
	}
	tail := strings.Replace(name, "base.12", "tail.8-4096", 1)
	if e, valid := wal.Parse(tail); !valid || e.Kind != wal.Tail || e.From != 8 || e.End != 4096 {
		t.Errorf("got %+v, %v", e, valid)
	}
	for _, bad := range []string{"base.1-2", "tail.8", "tail.8-8", "tail.0-16777216"} {
		if _, valid := wal.Parse(strings.Replace(name, "base.12", bad, 1)); valid {
			t.Errorf("%q is valid", bad)
		}
	}
	if got := wal.Select([]string{name, "my" + name[7:], "other"}, "my"); len(got) != 1 || got[0].Server != "my" {
		t.Errorf("selected %v", got)
	}
	for file, want := range map[string]bool{
		"000000010000000000000003": true, "00000002.history": true, "000000010000000000000003.partial": false, "000000010000000000000003.00000028.backup": false,
	} {
		if _, _, needed := wal.ParseFile(file); needed != want {
			t.Errorf("%s is needed: %v", file, needed)
		}
	}
}

func TestRanges(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		entries, ranges string
		broken          bool
	}{
		"no base backup":         {"w1.1@1 w1.2@2", "", false},
		"an unfinished one":      {"p1.1@1 w1.2@2", "", false},
		"its piece has expired":  {"b1.1@1 w1.2@2", "", false},
		"only a base backup":     {"p1.1@1 b1.1@1", "1-1", false},
		"two of them":            {"p1.1@1 b1.1@1 w1.2@2 w1.3@3 p1.3@3 b1.3@3 w1.4@4", "1-4", false},
		"a gap":                  {"p1.1@1 b1.1@1 w1.2@2 w1.4@4", "1-2", true},
		"a new start after it":   {"p1.1@1 b1.1@1 w1.2@2 w1.4@4 p1.5@5 b1.5@5 w1.6@6", "1-2 5-6", false},
		"a failover":             {"p1.1@1 b1.1@1 w1.2@2 h2.0@2.5 w2.3@3", "1-3", false},
		"without its history":    {"p1.1@1 b1.1@1 w1.2@2 w2.3@3", "1-2", true},
		"the old primary writes": {"p1.1@1 b1.1@1 h2.0@1.5 w2.2@2 w1.2@3 w1.3@4", "1-2", false},
		"a replica that lagged":  {"p1.3@1 b1.3@1 h2.0@1.5 w2.2@2", "1-1", true},

		"tails":                            {"p1.1@1 b1.1@1 t1.2@2:0-8 t1.2@3:8-16", "1-3", false},
		"a lost tail":                      {"p1.1@1 b1.1@1 t1.2@2:0-8 t1.2@4:16-24", "1-2", false},
		"it is sent again":                 {"p1.1@1 b1.1@1 t1.2@2:0-8 t1.2@4:16-24 t1.2@5:0-32", "1-5", false},
		"the first tail is lost":           {"p1.1@1 b1.1@1 t1.2@3:8-16", "1-1", true},
		"a segment replaces its tails":     {"p1.1@1 b1.1@1 t1.2@2:0-8 w1.2@3 t1.3@4:0-8", "1-4", false},
		"tails do not replace a segment":   {"p1.1@1 b1.1@1 t1.2@2:0-8 t1.3@4:0-8", "1-2", true},
		"a failover within tails":          {"p1.1@1 b1.1@1 t1.2@2:0-80 h2.0@2.5 t2.2@3:0-16", "1-3", false},
		"tails beat the old primary":       {"p1.1@1 b1.1@1 h2.0@1.5 t2.2@2:0-8 w1.2@3 t1.3@4:0-8", "1-2", false},
		"a lagging replica only has tails": {"p1.3@1 b1.3@1 h2.0@1.5 t2.2@2:0-8", "1-1", true},
	} {
		all := entries(first, tc.entries)
		var got []string
		for _, r := range wal.Ranges(all) {
			got = append(got, fmt.Sprintf("%g-%g", r.From.Sub(start).Hours(), r.Until.Sub(start).Hours()))
		}
		if broken := wal.HeadOf(all, first).Broken; strings.Join(got, " ") != tc.ranges || broken != tc.broken {
			t.Errorf("%s: ranges %v, broken %v; want %s, %v", name, got, broken, tc.ranges, tc.broken)
		}
	}
}

func TestPlan(t *testing.T) {
	t.Parallel()
	all := entries(first, "p1.1@1 b1.1@1 w1.2@2 w1.2@2.25 w1.3@3 w1.4@4 p1.4@4 b1.4@4 h2.0@4.5 w1.5@4.75 w2.5@5 w2.6@6 w2.8@8")
	for to, want := range map[float64]string{
		0.5: "",
		1:   "p1.1@1 b1.1@1",
		1.5: "p1.1@1 b1.1@1 w1.2@2 w1.3@3",
		4.2: "p1.4@4 b1.4@4 h2.0@4.5 w1.5@4.75 w2.5@5 w2.6@6",
		6:   "p1.4@4 b1.4@4 h2.0@4.5 w1.5@4.75 w2.5@5 w2.6@6",
		7:   "",
	} {
		got := ""
		if plan, found := wal.PlanFor(all, wal.Point{Archive: first, Time: hour(to)}); found {
			got = words(plan.Entries())
		}
		if got != want {
			t.Errorf("to %g: %q, want %q", to, got, want)
		}
	}
}

func TestPlanWithTails(t *testing.T) {
	t.Parallel()
	const base = "p1.1@1 b1.1@1 "
	for name, tc := range map[string]struct {
		log  string
		to   float64
		want string
	}{
		"one tail more than the time": {"t1.2@2:0-8 t1.2@3:8-16 t1.2@4:16-24", 1.5, "t1.2@2 t1.2@3"},
		"the complete segment":        {"t1.2@2:0-8 w1.2@3 t1.3@4:0-8 t1.3@5:8-16", 2, "w1.2@3 t1.3@4"},
		"tails that overlap":          {"t1.2@2:0-8 t1.2@3:8-16 t1.2@4:8-24 t1.2@5:24-32", 5, "t1.2@2 t1.2@4 t1.2@5"},
		"another copy starts again":   {"t1.2@2:0-80 t1.2@3:0-8 t1.2@4:8-16", 4, "t1.2@3 t1.2@4"},
		"only the new timeline":       {"t1.2@2:0-8 h2.0@2.5 t2.2@3:0-16", 2, "h2.0@2.5 t2.2@3"},
		"no tail next to a segment":   {"t1.2@2:0-8 h2.0@2.5 w2.2@3", 3, "h2.0@2.5 w2.2@3"},
	} {
		plan, found := wal.PlanFor(entries(first, base+tc.log), wal.Point{Archive: first, Time: hour(tc.to)})
		if got := words(plan.Log); !found || got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestExpired(t *testing.T) {
	t.Parallel()
	const log = "w1.1@0.5 p1.1@1 b1.1@1 w1.2@2 w1.3@3 w1.4@4 p1.4@4 b1.4@4 w1.5@5"
	successor, other := wal.Archive{Server: "wiki", ID: "2", KeyID: "ab"}, wal.Archive{Server: "shop", ID: "2", KeyID: "ab"}
	ofNewStack := wal.Archive{Server: "wiki", ID: "2", KeyID: "cd"}
	for name, tc := range map[string]struct {
		more    []wal.Entry
		points  []wal.Point
		horizon float64
		want    string
	}{
		"all are young":                {horizon: 0},
		"the horizon needs a base":     {horizon: 3, want: "w1.1@0.5"},
		"the last base stays for ever": {horizon: 99, want: "w1.1@0.5 p1.1@1 b1.1@1 w1.2@2 w1.3@3"},
		"a backup needs an older one":  {horizon: 99, points: []wal.Point{{Archive: first, Time: hour(1)}}, want: "w1.1@0.5 w1.2@2 w1.3@3"},
		"a young successor":            {horizon: 99, more: entries(successor, "p1.1@100 b1.1@100"), want: "w1.1@0.5 p1.1@1 b1.1@1 w1.2@2 w1.3@3"},
		"another server":               {horizon: 99, more: entries(other, "p1.1@9 b1.1@9"), want: "w1.1@0.5 p1.1@1 b1.1@1 w1.2@2 w1.3@3"},
		"another stack":                {horizon: 99, more: entries(ofNewStack, "p1.1@9 b1.1@9"), want: "w1.1@0.5 p1.1@1 b1.1@1 w1.2@2 w1.3@3"},
		"an old successor":             {horizon: 99, more: entries(successor, "p1.1@9 b1.1@9"), want: log},
	} {
		got := strings.Fields(words(wal.Expired(append(entries(first, log), tc.more...), tc.points, hour(tc.horizon))))
		if want := strings.Fields(tc.want); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
