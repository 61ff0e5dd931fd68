package rehearsal

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"devctl/test/rehearsal/lab"
)

var figuresFile = flag.String("figures", "", "measure a small server, and write the figures to this file")

// listMemory prints the proportional set size of each process in KiB, and its name.
const listMemory = `for p in /proc/[0-9]*; do
	awk -v name="$(cat $p/comm)" '/^Pss:/ {print $2, name}' $p/smaps_rollup || true
done`

// TestServerFigures measures for the part "servers" of test/bench, because only a test can run a lab.
func TestServerFigures(t *testing.T) {
	if *figuresFile == "" {
		t.Skip("it only measures: run `make bench PARTS=servers`")
	}
	lab.RunServers(t, func(l *lab.Servers) {
		s, small := newShop(l), firstServer
		small.MemoryMiB = 2048
		l.RunSteps([]lab.Step{
			s.step("init", func() { s.initStack(small, "") }),
			s.step("images", func() { s.must("preview") }),
			s.step("measure", s.measure),
		})
	})
}

func (s *shop) measure() {
	begun := time.Now()
	s.must("up")
	took := time.Since(begun)
	s.waitHealthy()

	stop := s.customer.keepOrdering(s.T.Context(), s.living())
	time.Sleep(time.Minute) // the length of the load
	stop()
	s.checkOrders(s.living()...)

	memory := map[string]int{}
	for line := range strings.Lines(s.Sh(s.nodes["main-1"], listMemory)) {
		var kib int
		var name string
		if _, err := fmt.Sscan(line, &kib, &name); err == nil { // otherwise, the process has ended
			memory[name] += kib
		}
	}
	figures, err := json.Marshal(map[string]any{"up": took, "kib": memory})
	s.Check(err)
	s.Check(os.WriteFile(*figuresFile, figures, 0o600))
}
