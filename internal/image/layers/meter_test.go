package layers

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestMeter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		mib := make([]byte, 1<<20)
		r := NewMeter("sending", 5<<20, func(line string) { lines = append(lines, line) }).Reading(bytes.NewReader(mib))
		for range 7 {
			<-time.After(time.Second) // of the test's own clock
			if _, err := r.ReadAt(mib, 0); err != nil {
				t.Fatal(err)
			}
		}
		if want := []string{"sending: 3 of 5 MiB", "sending: 6 MiB"}; !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	})
}
