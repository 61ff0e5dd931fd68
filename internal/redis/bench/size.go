package bench

import (
	"fmt"

	"devctl/internal/base/bytesize"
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
	n, valid := bytesize.Parse(text)
	if !valid || n > int64(MaxSize) {
		return 0, fmt.Errorf("use a whole number of B, KiB or MiB, from 1B to %s", MaxSize)
	}
	return Size(n), nil
}

func (s Size) String() string { return bytesize.Exact(int64(s)) }
