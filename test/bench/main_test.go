package main

import (
	"strings"
	"testing"
	"time"
)

func TestChoiceOfParts(t *testing.T) {
	for names, want := range map[string]int{"": len(usualParts), "all": len(parts), "heal up": 2, "all upp": 0} {
		got, err := choose(strings.Fields(names))
		if len(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q chooses %d parts, want %d: %v", names, len(got), want, err)
		}
	}
}

func TestSlowestPartComesFirst(t *testing.T) {
	got := slowest(map[string]time.Duration{"heal": time.Second, "up": time.Minute})
	if want := "the parts took 1m1s:\n     1m0s  up\n       1s  heal"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
