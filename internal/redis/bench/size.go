package bench

import (
	"fmt"
	"strconv"
	"strings"
)

// Size is the number of bytes of a value.
type Size int

// MaxSize is the largest value.
const MaxSize Size = 8 << 20

// DefaultSizes returns those of GIRS' client: the powers of two from 128 bytes to 8 MiB.
func DefaultSizes() (all []Size) {
	for s := Size(128); s <= MaxSize; s *= 2 {
		all = append(all, s)
	}
	return all
}

// ParseSize reads a size such as 100, 100B, 4KiB or 1MiB.
func ParseSize(text string) (Size, error) {
	digits := strings.TrimRight(text, "KMiB")
	unit := map[string]Size{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20}[text[len(digits):]]
	n, err := strconv.Atoi(digits)
	if err != nil || unit == 0 || n < 1 || Size(n) > MaxSize/unit {
		return 0, fmt.Errorf("use a whole number of B, KiB or MiB, from 1B to %s", MaxSize)
	}
	return Size(n) * unit, nil
}

func (s Size) String() string {
	switch {
	case s%(1<<20) == 0:
		return fmt.Sprintf("%dMiB", s>>20)
	case s%(1<<10) == 0:
		return fmt.Sprintf("%dKiB", s>>10)
	default:
		return fmt.Sprintf("%dB", s)
	}
}
