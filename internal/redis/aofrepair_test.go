package redis

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	setA    = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"
	setZero = "*3\r\n$3\r\nSET\r\n$1\r\nz\r\n$4\r\n\x00\x00*\x00\r\n" // a value may have zeros
)

func TestRemoveUnfinished(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	stays := map[string]bool{"temp-1766779200.7.rdb": false, "temp-rewriteaof-bg-9.aof": false, "dump.rdb": true, "nodes.conf": true}
	for name := range stays {
		if err := os.WriteFile(filepath.Join(folder, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	removeUnfinished(folder)
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(folder, name)); (err == nil) != want {
			t.Errorf("%s must stay: %v, got %v", name, want, err)
		}
	}
}

func TestFindHoles(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		log   string
		holes []hole
		err   string
	}{
		"nothing":               {"", nil, ""},
		"no hole":               {setA + setZero + setA, nil, ""},
		"between commands":      {setA + "\x00\x00\x00" + setZero, []hole{{int64(len(setA)), int64(len(setA) + 3)}}, ""},
		"two":                   {"\x00" + setA + "\x00", []hole{{0, 1}, {int64(len(setA) + 1), int64(len(setA) + 2)}}, ""},
		"a comment":             {"#TS:1700000000\r\n" + setA + "\x00#TS:1700000001\r\n", []hole{{int64(len(setA) + 16), int64(len(setA) + 17)}}, ""},
		"the end is cut off":    {setA + "\x00" + setA[:20], []hole{{int64(len(setA)), int64(len(setA) + 1)}}, ""},
		"a torn header":         {setA + "*" + strings.Repeat("\x00", 1<<17), []hole{{int64(len(setA)), int64(len(setA) + 1 + 1<<17)}}, ""},
		"a torn value":          {setA + setA[:24] + "\x00\x00\x00", []hole{{int64(len(setA)), int64(2 * len(setA))}}, ""},
		"something else":        {setA + "\x00SET a 1\r\n", nil, `"SET a 1" is not * and a number`},
		"a length that is none": {"*1\r\n$-1\r\n", nil, `"$-1" is not $ and a number`},
		"an endless line":       {"*" + strings.Repeat("1", 1<<17), nil, "buffer full"},
	} {
		holes, err := findHoles(strings.NewReader(tt.log), int64(len(tt.log)))
		if diff := cmp.Diff(tt.holes, holes, cmp.AllowUnexported(hole{})); diff != "" || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: error %v, holes (-want +got):\n%s", name, err, diff)
		}
	}
}

// FuzzFindHoles checks that holes before the end contain only zeros, and that a log without them has no more holes.
func FuzzFindHoles(f *testing.F) {
	f.Add([]byte(setA + "\x00\x00" + setZero + "\x00"))
	f.Add([]byte("#\n\x00*1\r\n$5\r\n"))
	f.Fuzz(func(t *testing.T, log []byte) {
		holes, err := findHoles(bytes.NewReader(log), int64(len(log)))
		if err != nil {
			return
		}
		var mended []byte
		from := int64(0)
		for _, h := range append(holes, hole{from: int64(len(log))}) {
			mended = append(mended, log[from:h.from]...)
			isTornEnd := h.to > 0 && h.to == int64(len(log)) && log[h.to-1] == 0
			if h.to > 0 && !isTornEnd && len(bytes.Trim(log[h.from:h.to], "\x00")) > 0 {
				t.Errorf("%+v has more than zeros", h)
			}
			from = h.to
		}
		if again, err := findHoles(bytes.NewReader(mended), int64(len(mended))); err != nil || len(again) > 0 {
			t.Errorf("without them there are %v, %v", again, err)
		}
	})
}
