package redis

import "strconv"

// KeyIn returns a key in a slot. It starts with prefix, which must have no braces.
func KeyIn(slot int, prefix string) string {
	for n := 0; ; n++ {
		if tag := strconv.Itoa(n); SlotOf([]byte(tag)) == slot%SlotCount {
			return prefix + "{" + tag + "}"
		}
	}
}
