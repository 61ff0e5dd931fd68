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
