// Package bytesize reads and prints numbers of bytes.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

var units = map[string]int64{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}

// Parse reads a whole, positive number with an optional unit, such as 100, 100B or 64MiB.
func Parse(text string) (bytes int64, valid bool) {
	digits := strings.TrimRight(text, "KMGiB")
	unit := units[text[len(digits):]]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || unit == 0 || n < 1 || n > math.MaxInt64/unit {
		return 0, false
	}
	return n * unit, true
}

// Exact returns a size as Parse reads it, in the largest unit without a fraction.
func Exact(bytes int64) string {
	for _, unit := range []string{"GiB", "MiB", "KiB"} {
		if bytes%units[unit] == 0 {
			return fmt.Sprint(bytes/units[unit], unit)
		}
	}
	return fmt.Sprint(bytes, "B")
}

// Rounded returns a measured size for users to read. It rounds small ones up, so that a small file is not nothing.
func Rounded(bytes int64) string {
	switch {
	case bytes < 1<<20:
		return fmt.Sprintf("%d KiB", (bytes+1023)>>10)
	case bytes < 1<<30:
		return fmt.Sprintf("%.0f MiB", float64(bytes)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
}
