package metric

import (
	"strings"
	"testing"
	"time"
)

func TestWrite(t *testing.T) {
	t.Parallel()
	var set Set
	node := set.Subject().With("node", "a\"} 1\nb\xff").With("zone", "")
	node.With("unit", "x").Add("starts_total", "Starts.", 2)
	node.AddBool("ready", "Ready.", true)
	set.Subject().Add("starts_total", "Starts.", 3)
	node.AddTime("never", "Never.", time.Time{})
	const want = `# HELP ready Ready.
# TYPE ready gauge
ready{node="a\"} 1\nb?"} 1
# HELP starts_total Starts.
# TYPE starts_total counter
starts_total{node="a\"} 1\nb?",unit="x"} 2
starts_total 3
`
	var got strings.Builder
	if err := set.Write(&got); err != nil || got.String() != want {
		t.Errorf("got %v and\n%s", err, &got)
	}
}
