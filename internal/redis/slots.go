package redis

import "bytes"

// SlotCount is the number of hash slots of every Redis Cluster.
const SlotCount = 16384

// SlotOf returns the slot of a key. If the key has text in braces, only that text counts.
func SlotOf(key []byte) int {
	if _, tag, found := bytes.Cut(key, []byte("{")); found {
		if tag, _, found = bytes.Cut(tag, []byte("}")); found && len(tag) > 0 {
			key = tag
		}
	}
	// This is CRC-16/XMODEM.
	crc := uint16(0)
	for _, b := range key {
		crc ^= uint16(b) << 8
		for range 8 {
			carry := crc >> 15
			crc = crc<<1 ^ carry*0x1021
		}
	}
	return int(crc) % SlotCount
}
