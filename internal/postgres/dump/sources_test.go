package dump

import (
	"fmt"
	"slices"
	"testing"
)

// dd writes a count apart from the line break before it.
func TestProgressFromSeparateWrites(t *testing.T) {
	t.Parallel()
	var got []int64
	counts := ddCounts(func(bytes int64) { got = append(got, bytes) })
	for _, text := range []string{"\r", "65536 bytes (66 kB, 64 KiB) copied", "\n1+1 records out\n", "70000 bytes (70 kB, 68 KiB) copied"} {
		fmt.Fprint(counts, text)
	}
	if want := []int64{65536, 70000}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
