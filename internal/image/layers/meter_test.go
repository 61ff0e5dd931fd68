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
		r := NewMeter("sending", 20<<20, func(line string) { lines = append(lines, line) }).Reading(bytes.NewReader(mib))
		for range 90 {
			<-time.After(time.Second) // of the test's own clock
			if _, err := r.ReadAt(mib, 0); err != nil {
				t.Fatal(err)
			}
		}
		want := []string{"sending: 5 of 20 MiB", "sending: 15 of 20 MiB", "sending: 35 MiB", "sending: 75 MiB"}
		if !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	})
}
