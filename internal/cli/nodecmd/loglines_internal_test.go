package nodecmd

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestLogsOnlyReadLittleAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all = 10 * queuedLines
		sent := make([]int, 2)
		sources := readAtOnce(len(sent), false, func(node int, lines chan<- logLine) {
			for ; sent[node] < all; sent[node]++ {
				lines <- logLine{text: []byte(strings.Repeat("x", 2000) + "\n")}
			}
		})
		output, w := io.Pipe()
		go func() {
			_, err := printByTime(w, sources)
			w.CloseWithError(err)
		}()

		if _, err := output.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if most := max(sent[0], sent[1]); most > 2*queuedLines {
			t.Errorf("a node has sent %d lines before the first one was read", most)
		}

		rest, err := io.ReadAll(output)
		if lines := strings.Count(string(rest), "\n"); err != nil || lines != len(sent)*all {
			t.Errorf("%d lines were printed: %v", lines, err)
		}
	})
}

func TestRequestsOfAWildcard(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		asked, logged string
		want          bool
	}{
		{asked: "*.w.test", logged: "one.w.test 200 GET / 4012 ms", want: true},
		{asked: "one.w.test", logged: "*.w.test left out 7 more", want: true},
		{asked: "one.w.test", logged: "two.w.test 500 GET / 2 ms"},
		{asked: "a.test", logged: "*.w.test left out 7 more"},
	} {
		line := "2027-01-01T10:00:00+0000 worker-1 services-proxy[7]: request " + c.logged + "\n"
		if got := requestFor(c.asked, []byte(line)); (got != nil) != c.want {
			t.Errorf("the log of %s shows %q for %q", c.asked, got, c.logged)
		}
	}
}
